# What the Phoenix guide's code needs from Ecto and from a generated context. Both nodes of contexts.test.ts load it.
defmodule Ecto.NoResultsError, do: defexception(message: "no such invoice")
defmodule Billing.Repo, do: def(child_spec(_), do: Agent.child_spec(fn -> nil end))

defmodule Billing.Invoices do
  def get_invoice!(_scope, 1), do: :invoice
  def get_invoice!(_scope, _id), do: raise(Ecto.NoResultsError)

  def change_invoice(_scope, _invoice, _attrs) do
    line = %{types: %{tax: {:embed, %{cardinality: :one, on_cast: &Map.merge/2}}}}
    lines = {:assoc, %{cardinality: :many, on_cast: fn line, _params -> line end}}
    %{types: %{lines: lines}, changes: %{lines: [line]}, prepare: [& &1]}
  end

  def create_invoice(scope, %{id: id}) do
    Phoenix.PubSub.broadcast(Shop.PubSub, "user:#{scope.user.id}:invoices", {:created, id})
  end

  def create_invoice(_scope, %{bug: number}), do: raise(ArgumentError, "real bug #{number}")
  def create_invoice(_scope, %{stored_fun: binary}), do: {:ok, :erlang.binary_to_term(binary).()}
  def create_invoice(_scope, %{module: module}), do: {:ok, module.run()}
end
