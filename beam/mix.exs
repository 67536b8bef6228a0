defmodule Isthmus.MixProject do
  use Mix.Project

  @version "0.14.0"

  def project do
    [
      app: :isthmus_beam,
      version: @version,
      elixir: "~> 1.14",
      deps: deps(Mix.env()),
      name: "Isthmus",
      description: "Supervised Node.js workers for Elixir, and helpers for clusters that Isthmus bridges link",
      package: [
        licenses: ["Apache-2.0"],
        links: %{},
        build_tools: ["mix", "rebar3"],
        files: ~w(lib src mix.exs .formatter.exs README.md LICENSE)
      ],
      docs: [main: "readme", extras: ["README.md"]]
    ]
  end

  def application, do: [extra_applications: [:logger]]

  # Mix asks for Hex as soon as a dependency is listed, even if it is for another environment.
  defp deps(:docs), do: [{:ex_doc, "~> 0.34", only: :docs, runtime: false}]
  defp deps(_env), do: []
end
