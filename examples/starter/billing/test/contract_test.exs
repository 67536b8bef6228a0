defmodule Billing.ContractTest do
  use ExUnit.Case, async: true

  test "this build breaks no deployed caller" do
    ebin = Mix.Project.compile_path()
    args = ["contract", "billing.contract", ebin, "--config", "../isthmus.yaml", "--check"]
    env = %{"SHOP_HOSTS" => "127.0.0.1", "BILLING_HOSTS" => "127.0.0.1"}

    {output, status} = System.cmd("isthmus", args, env: env, stderr_to_stdout: true)
    assert status == 0, output
  end
end
