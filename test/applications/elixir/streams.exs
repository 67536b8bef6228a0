# What the examples of the guide to streams call. `Repo` and `Ecto.Query` stand in for Ecto.
defmodule Journal do
  @moduledoc "Counts what has happened on this node."

  def start, do: Agent.start(fn -> %{} end, name: __MODULE__)
  def note(event), do: Agent.update(__MODULE__, &Map.update(&1, event, 1, fn count -> count + 1 end))
  def count(event), do: Agent.get(__MODULE__, &Map.get(&1, event, 0))
end

defmodule Billing.Refused do
  defexception [:message]
end

defmodule Billing.Model do
  def tokens("forever") do
    next = fn nil ->
      Process.sleep(10)
      {["more "], nil}
    end

    Stream.resource(fn -> nil end, next, fn nil -> Journal.note(:model_closed) end)
  end

  def tokens("crash"), do: Stream.concat(["So far"], Stream.repeatedly(fn -> raise "out of memory" end))
  def tokens(prompt), do: ["Hello,", "\n\n", prompt]
end

defmodule Ecto.Query do
  defmacro from(_source, where: {:>, _, [_id, {:^, _, [after_id]}]}, order_by: _, select: _), do: after_id
end

defmodule Billing.Repo do
  @last_id 20_000

  def transaction(run, timeout: :infinity) do
    Process.put(:is_in_transaction, true)
    {:ok, run.()}
  end

  def stream(after_id) do
    true = Process.get(:is_in_transaction)
    if after_id > 0, do: Journal.note(:continued)
    Stream.map((after_id + 1)..@last_id//1, &%{id: &1, cents: 100})
  end
end

defmodule Billing.Index do
  def open_draft, do: :draft
  def add_part(:draft, _percent), do: Process.sleep(:persistent_term.get(:part_ms))
  def publish(:draft), do: Journal.note(:published)
  def close(:draft), do: Journal.note(:draft_closed)
end

defmodule Phoenix.PubSub do
  def subscribe(name, topic), do: with({:ok, _} <- Registry.register(name, topic, nil), do: :ok)
end

defmodule Billing.Accounts do
  def balance(account), do: :persistent_term.get({:balance, account}, 0)

  def set_balance(account, cents) do
    :persistent_term.put({:balance, account}, cents)
    for {pid, _} <- Registry.lookup(Billing.PubSub, "balance:#{account}"), do: send(pid, :balance_changed)
  end
end

defmodule Shop.Users do
  def owns?(user, _account), do: user == "ada"
end
