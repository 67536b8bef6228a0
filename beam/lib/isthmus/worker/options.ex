defmodule Isthmus.Worker.Options do
  @moduledoc false
  # Checks the options that `Isthmus.Worker` documents.

  alias Isthmus.Worker.Secret

  @common [command: nil, id: nil, cd: ".", env: [], shutdown: 10_000, replace_after: 15_000, log_level: :info]
  @pool [
    name: nil,
    pool_size: 1,
    json_library: nil,
    watch: [],
    await: false,
    max_calls: :infinity,
    max_memory: :infinity,
    overlap: true
  ]
  @levels [:debug, :info, :notice, :warning, :error, :critical, :alert, :emergency]

  @typep hidden :: {module, fun}

  @doc "In the result, `:env` is hidden from reports. It can be passed to this function again in that form."
  @spec validate!(keyword) :: map
  def validate!(given) do
    unless Keyword.keyword?(given), do: raise(ArgumentError, "the options of Isthmus.Worker must be a keyword list")

    defaults = if given[:name], do: @common ++ @pool, else: @common
    check_keys!(Keyword.keys(given), Keyword.keys(defaults))
    options = Keyword.merge(defaults, given)
    for {name, value} <- options, do: check!(name, value)
    Map.update!(Map.new(@pool ++ options), :env, &hide/1)
  end

  # A supervisor's reports print a child's arguments, and a crash prints the state and a function's arguments.
  @spec hide(Enumerable.t() | hidden) :: hidden
  defp hide({__MODULE__, _reveal} = hidden), do: hidden
  defp hide(env), do: {__MODULE__, Secret.hide(Enum.to_list(env))}

  @doc "Returns the variables of `:env`. Do not keep them in a process's state."
  @spec env(map) :: [{term, term}]
  def env(%{env: {__MODULE__, reveal}}), do: reveal.()

  # `Keyword.validate!` would print all the options, including the secrets in `:env`.
  defp check_keys!(keys, allowed) do
    case Enum.split_with(keys -- allowed, &(&1 in allowed)) do
      {[], []} -> :ok
      {duplicates, []} -> raise ArgumentError, "duplicate keys #{inspect(duplicates)}"
      {_, unknown} -> raise ArgumentError, "unknown keys #{inspect(unknown)}, the allowed keys are: #{inspect(allowed)}"
    end
  end

  @spec check!(atom, term) :: nil
  def check!(name, value) do
    {valid?, expected} = rule(name, value)
    # The environment often holds secrets.
    unless valid?,
      do: raise(ArgumentError, "#{name} must be #{expected}#{if name != :env, do: ", got: #{inspect(value)}"}")
  end

  @doc "How the log names a program."
  @spec label(map) :: String.t()
  def label(options), do: prefix(options) <> Enum.join(options.command, " ")

  @spec prefix(map) :: String.t()
  def prefix(options), do: if(options.name, do: "#{inspect(options.name)}: ", else: "")

  defp rule(:command, words),
    do: {words != [] and all?(words, &text?/1), ~s(a list of strings such as ["node", "ssr.mjs"])}

  defp rule(:cd, path), do: {text?(path), "a path"}
  defp rule(:watch, paths), do: {all?(paths, &is_binary/1), "a list of paths"}
  defp rule(:env, {__MODULE__, reveal}) when is_function(reveal, 0), do: rule(:env, reveal.())
  defp rule(:env, %{} = env), do: rule(:env, Map.to_list(env))
  defp rule(:env, env), do: {all?(env, &variable?/1), ~s(a list of pairs such as [{"NODE_ENV", "production"}])}
  defp rule(:log_level, level), do: {level in [false | @levels], "a level of Logger, or false"}
  defp rule(:await, ms), do: {ms in [false, :infinity] or positive?(ms), "a number of milliseconds, :infinity or false"}
  defp rule(:json_library, module), do: {is_atom(module), "a module"}
  defp rule(:overlap, flag), do: {is_boolean(flag), "true or false"}
  defp rule(:id, _id), do: {true, "any term"}
  defp rule(name, count) when name in [:pool_size, :window], do: {positive?(count), "a positive integer"}

  defp rule(:name, name),
    do: {is_atom(name) or match?({:via, _, _}, name) or match?({:global, _}, name), "an atom or {:via, module, term}"}

  defp rule(name, ms) when name in [:shutdown, :timeout],
    do: {ms in [0, :infinity] or positive?(ms), "a number of milliseconds or :infinity"}

  defp rule(name, limit) when name in [:replace_after, :max_calls, :max_memory],
    do: {limit == :infinity or positive?(limit), "a positive integer or :infinity"}

  defp variable?({name, value}),
    do: text?(name) and to_string(name) =~ ~r/^[^=]+$/ and (text?(value) or is_number(value) or is_atom(value))

  defp variable?(_other), do: false

  defp text?(text) when is_binary(text), do: String.valid?(text) and not String.contains?(text, <<0>>)
  defp text?(text) when is_atom(text), do: text not in [nil, false]
  defp text?(text), do: all?(text, &positive?/1)

  # `Enum.all?` would fail on an improper list, with the list's tail in the stack trace.
  defp all?(list, valid?), do: is_list(list) and not List.improper?(list) and Enum.all?(list, valid?)
  defp positive?(number), do: is_integer(number) and number > 0
end
