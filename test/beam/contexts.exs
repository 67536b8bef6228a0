# What the Phoenix guide's code needs from Ecto and from the shared package. Both nodes of contexts.test.ts load it.
defmodule Ecto.NoResultsError, do: defexception(message: "no such invoice")
defmodule Shop.Invoices.Line, do: defstruct([:cents])

defmodule Shop.Invoices.Invoice do
  defstruct [:id, lines: []]

  def changeset(_invoice, _attrs, _scope) do
    line = %{types: %{tax: {:embed, %{cardinality: :one, on_cast: &Map.merge/2}}}}
    lines = {:assoc, %{cardinality: :many, on_cast: fn line, _params -> line end}}
    %{types: %{lines: lines}, changes: %{lines: [line]}, prepare: [& &1]}
  end
end
