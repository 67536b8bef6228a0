defmodule Isthmus.Worker.Command do
  @moduledoc false
  # Runs a command so that none of its processes outlives it, or this VM.

  alias Isthmus.Worker.Channel

  @exited "isthmus-command-exited:"

  # The BEAM makes this shell the leader of a new process group.
  #
  # Its watcher stops the command when it reads "stop" or the end of its input, which also comes when this VM is killed.
  # Only the first process gets SIGTERM at first, because npm passes it on, and a second one could cut a drain short.
  # The rest of the group gets SIGTERM when the first process has ended, and SIGKILL after "kill" or when the time is up.
  #
  # The shell prints the status, because the port would not report it while any process still holds the output.
  @script """
  seconds=$1 folder=$2; shift 2
  exec 3<&0
  "$@" 3<&- & program=$!
  trap '' TERM
  finish() { rm -rf "$folder"; kill -KILL -$$; }
  {
    read -r order
    [ "$order" = kill ] && finish
    kill $program
    { sleep "$seconds"; finish; } &
    while read -r order; do [ "$order" = kill ] && finish; done
  } <&3 >/dev/null 2>&1 &
  exec 3<&-
  wait $program; status=$?
  kill -TERM -$$
  echo "#{@exited}$status"
  """

  @doc "The port sends its output in lines, and `:eof` when all processes have closed it."
  @spec open(keyword, Channel.listener() | nil) :: port
  def open(options, listener) do
    variables = environment(options, listener && listener.path) ++ Enum.to_list(options[:env])
    env = for {name, value} <- variables, do: {to_charlist(name), if(value, do: to_charlist(value), else: false)}
    args = ["-c", @script, "sh", "#{div(options[:shutdown] + 999, 1000)}", listener[:folder] || "" | options[:command]]
    settings = [:binary, :eof, :stderr_to_stdout, line: 4096, args: args, env: env, cd: options[:cd]]
    Port.open({:spawn_executable, "/bin/sh"}, settings)
  end

  @doc "Splits a line into the command's own output and its exit status, if the line reports that."
  @spec read(binary) :: {String.t(), String.t() | nil}
  def read(line) do
    case :binary.split(valid_utf8(line), @exited) do
      [text, status] -> {text, status}
      [text] -> {text, nil}
    end
  end

  # Logger drops a whole entry that is not UTF-8, and the port may cut a long line inside a character.
  defp valid_utf8(line) do
    if String.valid?(line),
      do: line,
      else: Enum.map_join(String.chunk(line, :valid), &if(String.valid?(&1), do: &1, else: "\uFFFD"))
  end

  @spec stop(port) :: term
  def stop(port), do: send(port, {self(), {:command, "stop\n"}})

  @spec kill(port) :: term
  def kill(port) do
    send(port, {self(), {:command, "kill\n"}})
    send(port, {self(), :close})
  end

  # A variable whose value is nil is removed.
  defp environment(options, path) do
    if options[:name] do
      [ISTHMUS_POOL: path, ISTHMUS_SHUTDOWN_MS: options[:shutdown], ISTHMUS_COOKIE: nil, RELEASE_COOKIE: nil]
    else
      [
        ISTHMUS_SUPERVISOR: path,
        ISTHMUS_NODE: node(),
        ISTHMUS_COOKIE: Node.get_cookie(),
        ISTHMUS_NODE_PORT: node_port()
      ]
    end
  end

  # The module answers without epmd if the node has a fixed port.
  defp node_port do
    [name, _host] = node() |> Atom.to_string() |> String.split("@")
    {:port, port, _version} = :net_kernel.epmd_module().port_please(to_charlist(name), {127, 0, 0, 1})
    port
  catch
    _, _ -> nil
  end
end
