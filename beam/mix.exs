defmodule Isthmus.MixProject do
  use Mix.Project

  @version "0.5.0"

  def project do
    [
      app: :isthmus_beam,
      version: @version,
      elixir: "~> 1.14",
      deps: [],
      name: "Isthmus",
      description: "Supervised Node.js workers for Elixir, and helpers for clusters that Isthmus bridges link",
      package: [
        licenses: ["Apache-2.0"],
        links: %{"Node.js client" => "https://www.npmjs.com/package/@isthmus/client"},
        build_tools: ["mix", "rebar3"],
        files: ~w(lib src mix.exs .formatter.exs README.md LICENSE)
      ],
      docs: [main: "readme", extras: ["README.md"]]
    ]
  end

  def application, do: [extra_applications: [:logger]]
end
