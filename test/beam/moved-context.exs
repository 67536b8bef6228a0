# The context and the Repo of the Phoenix guide, which only billing's node in contexts.test.ts loads.
defmodule Shop.Repo, do: def(child_spec(_), do: Agent.child_spec(fn -> nil end))

defmodule Shop.Invoices do
  alias Shop.Invoices.{Invoice, Line}

  def get_invoice!(_scope, 1), do: :invoice
  def get_invoice!(_scope, _id), do: raise(Ecto.NoResultsError)

  def create_invoice(scope, %{id: id}) do
    event = {__MODULE__, %Invoice{id: id, lines: [%Line{cents: 5}]}}
    Phoenix.PubSub.broadcast(Shop.PubSub, "user:#{scope.user.id}:invoices", event)
  end

  def create_invoice(scope, %{title: ""} = attrs), do: {:error, Invoice.changeset(%Invoice{}, attrs, scope)}
  def create_invoice(_scope, %{bug: number}), do: raise(ArgumentError, "real bug #{number}")
  def create_invoice(_scope, %{stored_fun: binary}), do: {:ok, :erlang.binary_to_term(binary).()}
  def create_invoice(_scope, %{module: module}), do: {:ok, module.run()}
end
