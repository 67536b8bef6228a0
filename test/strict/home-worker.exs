# Calls the partner's workers for the checker in failures.test.ts, with the messages that `Isthmus.Worker` sends.

defmodule Home.Worker do
  @spec members() :: [pid]
  def members, do: :pg.get_members(:isthmus_workers, Partner.Worker)

  @doc "Opens one stream for each request, each at a worker of its own."
  @spec call_all([term]) :: :ok
  def call_all(requests) do
    for {request, worker} <- Enum.zip(requests, members()) do
      monitor = :erlang.monitor(:process, worker, alias: :reply_demonitor)
      values = :erlang.alias()
      send(worker, {:"$gen_call", {self(), [[:alias | monitor] | monitor]}, {:"$stream", values, 4, request}})
      read(monitor, values)
    end

    :ok
  end

  defp read(monitor, values) do
    receive do
      {^values, value} ->
        use_term(:values, value)
        read(monitor, values)

      {[_ | ^monitor], answer} ->
        use_term(:worker_answers, answer)

      {:DOWN, ^monitor, _, _, reason} ->
        use_term(if(match?({:"$error", _, _, _, _, _}, reason), do: :worker_errors, else: :worker_exits), reason)
    end
  end

  defp use_term(_event, {"shape", _, _} = shape), do: Home.run(shape)
  defp use_term(event, {:error, reason}), do: use_term(event, reason)
  defp use_term(event, reason), do: Home.use_result(Home.report(event), fn -> {:error, reason} end)
end
