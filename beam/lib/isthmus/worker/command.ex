defmodule Isthmus.Worker.Command do
  @moduledoc false
  # Runs a command so that its processes end with it, or with this VM.

  alias Isthmus.Worker.{Channel, Options}

  @exited "isthmus-command-exited:"

  # The BEAM makes this shell the leader of a new process group.
  #
  # Its watcher stops the command when it reads "stop" or the end of its input, which also comes when this VM is killed.
  # Only the first process gets SIGTERM at first, because npm passes it on, and a second one could cut a drain short.
  # The rest of the group gets SIGTERM when the first process has ended. SIGKILL follows after "kill", or some seconds
  # after the end of the input.
  #
  # A descendant such as a browser may have a process group of its own. `collect` finds these groups before any signal,
  # because a process that has lost its parent cannot be traced to us. It prefers /proc, since slim images have no `ps`.
  #
  # The shell prints the status, because the port would not report it while any process still holds the output.
  # `wait` would print "Terminated" after our own SIGTERM, so it is silenced, and we name the signals of a crash instead.
  @script """
  seconds=$1 folder=$2; shift 2
  exec 3<&0
  "$@" 3<&- & program=$!
  trap '' TERM
  groups=
  processes() {
    if [ -r /proc/self/stat ]; then cat /proc/[0-9]*/stat | LC_ALL=C sed -n 's/ (.*) / /p'
    else ps -A -o pid= -o state= -o ppid= -o pgid=; fi
  }
  collect() {
    groups="$groups $(processes | awk -v known="$$ $groups" '
      $4 > 1 { parent[$1] = $3; group[$1] = $4 }
      END {
        for (n = split(known, list); n > 0; n--) ours[list[n]] = 1
        do {
          found = 0
          for (pid in parent) if (ours[group[parent[pid]]] && !ours[group[pid]]) {
            found = ours[group[pid]] = 1
            printf "%s ", group[pid]
          }
        } while (found)
      }')"
  }
  signal() { for group in $groups; do kill -$1 -$group; done; }
  finish() { collect; signal KILL; rm -rf "$folder"; kill -KILL -$$; }
  {
    read -r order
    [ "$order" = kill ] && finish
    collect
    kill $program
    while read -r order; do [ "$order" = kill ] && finish; signal TERM; done
    sleep "$seconds"
    finish
  } <&3 >/dev/null 2>&1 &
  exec 3<&-
  wait $program 2>/dev/null; status=$?
  case $status in 134 | 137 | 139) echo "Killed by SIG$(kill -l $status)" ;; esac
  kill -TERM -$$
  echo "#{@exited}$status"
  """

  @doc "The port sends its output in lines, and `:eof` when all processes have closed it."
  @spec open(map, Channel.listener() | nil) :: {:ok, port} | {:error, term, String.t()}
  def open(options, listener) do
    variables = environment(options, listener && listener.path) ++ Options.env(options)
    env = for {name, value} <- variables, do: {native(name), if(value, do: native(value), else: false)}
    # Once this VM is gone, no caller is left for whom a program could wait without a limit.
    seconds = if options.shutdown == :infinity, do: 60, else: div(options.shutdown + 999, 1000)
    # Git may have checked this file out with CRLF.
    args = ["-c", String.replace(@script, "\r", ""), "sh", "#{seconds}", listener[:folder] || "" | options.command]
    settings = [:binary, :eof, :stderr_to_stdout, line: 4096, args: args, env: env, cd: options.cd]

    if File.dir?(options.cd),
      do: open_shell(settings),
      else: {:error, {:cd, :enoent}, "its folder #{Path.expand(options.cd)} does not exist"}
  end

  # Under LANG=C, the VM writes one byte for each character of the environment.
  @spec native(String.Chars.t()) :: charlist()
  defp native(text) do
    if :file.native_name_encoding() == :latin1, do: :binary.bin_to_list(to_string(text)), else: to_charlist(text)
  end

  defp open_shell(settings) do
    {:ok, Port.open({:spawn_executable, "/bin/sh"}, settings)}
  catch
    :error, reason -> {:error, {:shell, reason}, "/bin/sh cannot be run (#{inspect(reason)}; on Windows, use WSL)"}
  end

  @doc "Splits the port's data into the command's own output and its exit status, if the line reports that."
  @spec read({:eol | :noeol, binary}) :: {binary, integer | nil}
  def read({:noeol, part}), do: {part, nil}

  def read({:eol, line}) do
    with [text, digits] <- :binary.split(line, @exited),
         {status, ""} <- Integer.parse(digits),
         do: {text, status},
         else: (_ -> {line <> "\n", nil})
  end

  @spec stop(port) :: term
  def stop(port), do: order(port, "stop")

  @doc "After `stop/1`, sends SIGTERM to the descendants in other process groups."
  @spec stop_helpers(port) :: term
  def stop_helpers(port), do: order(port, "helpers")

  @spec kill(port) :: term
  def kill(port), do: order(port, "kill")

  defp order(port, word), do: send(port, {self(), {:command, [word, ?\n]}})

  # A variable whose value is nil is removed.
  defp environment(options, path) do
    if options[:name] do
      shutdown = with :infinity <- options.shutdown, do: "Infinity"
      [ISTHMUS_POOL: path, ISTHMUS_SHUTDOWN_MS: shutdown, ISTHMUS_COOKIE: nil, RELEASE_COOKIE: nil]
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
