# The application that bench/what-happens-when.mjs builds with `mix release`.
defmodule Billing.MixProject do
  use Mix.Project

  def project, do: [app: :billing, version: "1.0.0", releases: [billing: [include_erts: false]]]
  def application, do: [mod: {Billing.Application, []}]
end
