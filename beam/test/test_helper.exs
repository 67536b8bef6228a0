# The tests of workers run the client from this repository, so build it first.
#
# The tests tagged :cluster need a named node: elixir --name test@127.0.0.1 -S mix test
ExUnit.start(
  capture_log: true,
  timeout: 170_000,
  assert_receive_timeout: 60_000,
  exclude: if(Node.alive?(), do: [], else: [:cluster])
)

# Stands in for the library, and reports to the running test.
defmodule :telemetry do
  # A registered name would not do, because ExUnit can start a test before the process of the last one has exited.
  def report_to(test), do: :persistent_term.put(__MODULE__, test)

  def execute(event, measurements, metadata) do
    if test = :persistent_term.get(__MODULE__, nil), do: send(test, {event, measurements, metadata})
    :ok
  end
end

defmodule Programs do
  import ExUnit.Callbacks

  @program Path.expand("../../packages/client/test/programs/pool.mjs", __DIR__)
  @until_ms 60_000

  def path, do: @program

  @doc "Starts `count` programs of the test's kind under the name `context.group`, and waits for them."
  def start(context, count \\ 1, options \\ []) do
    {limits, options} = Keyword.pop(options, :limits, "{}")
    env = [{"JOURNAL", context.journal}, {"OPTIONS", limits}]
    options = Keyword.put_new(options, :command, ["node", @program])

    if context.kind == :pool do
      start_supervised!({Isthmus.Worker, [name: context.group, pool_size: count, env: env, id: 1] ++ options})
    else
      start_supervised!(Isthmus.Worker)
      env = [{"GROUP", inspect(context.group)} | env]
      for id <- 1..count, do: start_supervised!({Isthmus.Worker, [env: env, id: id] ++ options})
    end

    until(fn -> length(Isthmus.Worker.members(context.group)) == count end)
  end

  def async(group, request, timeout \\ 60_000), do: Task.async(Isthmus.Worker, :try_call, [group, request, timeout])

  def prepare do
    id = System.unique_integer([:positive])
    journal = Path.join(System.tmp_dir!(), "journal-#{System.pid()}-#{id}")
    File.write!(journal, "")
    on_exit(fn -> Enum.each([journal, journal <> ".release"], &File.rm/1) end)
    %{group: :"Elixir.Group#{id}", journal: journal}
  end

  def journal(context), do: context.journal |> File.read!() |> String.split("\n", trim: true)
  def noted(context, start), do: until(fn -> Enum.find(journal(context), &String.starts_with?(&1, start)) end)
  def release(context), do: File.write!(context.journal <> ".release", "")

  @doc "Consumes all messages, as a server does between two requests."
  def empty_mailbox do
    receive do
      _ -> empty_mailbox()
    after
      0 -> :ok
    end
  end

  def running?(pid) do
    {state, _} = System.cmd("ps", ["-o", "stat=", "-p", "#{pid}"])
    state != "" and not String.starts_with?(state, "Z")
  end

  @doc "Returns the first result of `check` that is neither `nil` nor `false`, and fails after a minute."
  def until(check), do: until(check, System.monotonic_time(:millisecond) + @until_ms)

  defp until(check, deadline) do
    with waiting when waiting in [nil, false] <- check.() do
      if System.monotonic_time(:millisecond) > deadline,
        do: ExUnit.Assertions.flunk("#{inspect(check)} was still #{inspect(waiting)} after #{@until_ms} ms")

      Process.sleep(10)
      until(check, deadline)
    end
  end
end
