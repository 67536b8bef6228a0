defmodule Billing.MixProject do
  use Mix.Project

  def project do
    [app: :billing, version: "1.0.0", elixir: "~> 1.14", deps: deps()]
  end

  def application do
    [mod: {Billing.Application, []}, extra_applications: [:logger]]
  end

  defp deps do
    [{:isthmus_beam, path: "../../../beam"}]
  end
end
