defmodule Shop.MixProject do
  use Mix.Project

  def project do
    [app: :shop, version: "1.0.0", elixir: "~> 1.14", deps: deps()]
  end

  def application do
    [mod: {Shop.Application, []}, extra_applications: [:crypto, :logger]]
  end

  defp deps do
    [{:isthmus_beam, path: "../../../beam"}]
  end
end
