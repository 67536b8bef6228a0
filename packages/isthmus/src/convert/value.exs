# Values, the texts that stand for values, and the functions that may be called with them.
defmodule Isthmus.Value do
  @containers [Access, Enum, Keyword, List, Map, MapSet, Tuple, :lists, :maps, :proplists]
  @only %{
    Macro => ~w(camelize underscore)a,
    Module => ~w(concat safe_concat)a,
    erlang: ~w(atom_to_binary atom_to_list binary_to_atom binary_to_integer element list_to_atom list_to_binary)a,
    inet: ~w(ntoa parse_address parse_ipv4_address parse_ipv6_address)a,
    timer: ~w(seconds minutes hours)a
  }
  @pure [Atom, Base, Float, Integer, Kernel, Path, Range, Regex, String, URI, Version, :binary, :string | @containers] ++ Map.keys(@only)
  @impure [:apply, :exit, :send, :throw, :spawn, :spawn_link, :spawn_monitor, :struct, :struct!, :wildcard]
  @by_key [:at, :delete, :drop, :fetch, :fetch!, :get, :get_lazy, :has_key?, :pop, :take]
  # of a text that stands for a value, these are the text itself
  @same [:to_atom, :to_existing_atom, :to_integer, :to_float, :to_charlist, :to_string, :trim]

  def call(System, :get_env, [name | default], _), do: variable(to_string(name), List.first(default))
  def call(System, :halt, _, source), do: "\#{raise: #{source(source)}}"
  def call(:os, :getenv, arguments, source), do: call(System, :get_env, arguments, source)
  def call(System, :fetch_env!, [name], _), do: variable(name, nil) || "\#{raise: #{name} is not set}"
  def call(System, :fetch_env, [name], _), do: if(value = known(variable(name, nil)), do: {:ok, value}, else: :error)
  def call(module, name, [], _) when {module, name} in [{Node, :self}, {Kernel, :node}], do: variable("RELEASE_NODE", nil)
  def call(:erlang, :binary_to_atom, [text | _], source), do: call(String, :to_atom, [text], source)
  def call(Kernel, :to_string, [value], _), do: to_string(value)
  def call(Kernel, :to_charlist, [value], _), do: to_charlist(value)
  def call(Kernel, :++, [left, right], _), do: List.wrap(left) ++ List.wrap(right)
  def call(Kernel, :<>, [left, right], _), do: left <> right
  def call(Kernel, name, [left, right], _) when name in [:==, :===], do: equal?(left, right)
  def call(Kernel, name, [left, right], _) when name in [:!=, :!==], do: not equal?(left, right)
  def call(Kernel, :in, [value, %Range{} = range], _), do: text?(value) or value in range
  def call(Kernel, :in, [value, all], _), do: Enum.any?(all, &equal?(value, &1))
  def call(Enum, :member?, [all, value], source), do: call(Kernel, :in, [value, all], source)
  def call(Kernel, name, [value], _) when name in [:!, :not], do: !known(value)
  def call(Kernel, :is_nil, [value], _), do: known(value) == nil
  def call(Kernel, :is_list, ["\#{" <> _ = value], _), do: known(value) != nil
  def call(Kernel, name, [value], _) when name in [:is_binary, :is_list], do: apply(Kernel, name, [known(value)])
  def call(Stream, name, arguments, source), do: call(Enum, name, arguments, source)
  def call(List, :wrap, [value], _), do: List.wrap(value)
  def call(Integer, :parse, ["${" <> _ = text], _), do: if(text =~ ~r/:-(?![$\d])/ and not text?(known(text)), do: :error, else: {text, ""})
  # a flag or a choice, in any case
  def call(String, name, ["${" <> _ = text], _) when name in [:downcase, :upcase] do
    [_, variable] = Regex.run(~r/(\w+)/, text)
    Isthmus.Project.note("${" <> variable, "#{variable} must be in #{if name == :upcase, do: "upper", else: "lower"} case here.")
    String.replace(text, ~r/:-[^$]*/, &apply(String, name, [&1]))
  end

  # names with commas or spaces between them stay one variable, as long as each name stays what it is
  def call(String, :split, ["${" <> _ = text, between | _], _) when between in [",", ", ", " "], do: "\#{list #{text}}"
  def call(String, :split, ["${" <> _ = text], _), do: "\#{list #{text}}"
  def call(Enum, name, ["\#{list " <> _ = list | _], _) when name in [:reject, :filter, :uniq], do: list

  def call(Enum, :map, ["\#{list " <> _ = list, function] = arguments, source),
    do: if(function.("${_}") == "${_}", do: list, else: pure(Enum, :map, arguments, source))

  # Enum would take a variable that is not set for true
  def call(Enum, name, [all], source) when name in [:any?, :all?], do: call(Enum, name, [all, & &1], source)

  def call(Enum, :find_value, [all | rest], _) when is_list(all),
    do: List.foldr(all, fn -> Enum.at(rest, -2) end, fn item, next -> fn -> either(List.last(rest).(item), next) end end).()

  def call(Enum, name, [all, test], source) when name in [:any?, :all?, :count, :filter, :find, :reject, :split_with],
    do: pure(Enum, name, [all, &known(test.(&1))], source)

  def call(module, name, [text], source) when name in @same and module in @pure do
    if name in [:to_atom, :to_existing_atom, :to_integer, :to_float], do: Process.put({:converted, text}, name)
    if text?(text) and not (text =~ ":-false}"), do: text, else: pure(module, name, [text], source)
  end

  def call(module, name, arguments, source), do: pure(module, name, arguments, source)

  defp pure(module, name, arguments, source) do
    true = module in @pure and name not in @impure and name in Map.get(@only, module, [name])
    # a container carries its items, and looks only at keys
    looked_at = if module in @containers, do: if(name in @by_key, do: 2, else: 1), else: length(arguments)
    {examined, carried} = Enum.split(arguments, looked_at)
    examined = Enum.map(examined, &if(text?(&1) and &1 =~ ~r/^#\{(?!list )/, do: &1, else: operand(&1, module)))
    text = Enum.find(examined, &text?/1)

    cond do
      text == nil -> harmless(apply(module, name, examined ++ carried))
      raised?(text) -> text
      text =~ "\#{" -> unknown(source)
      # with the variable in it: one helper reads many
      true -> unknown({{:., [], [module, name]}, elem(source, 1), Macro.escape(arguments)})
    end
  end

  # the default of a variable is a text, also after String.to_integer: arithmetic needs the number
  defp operand(text, module) do
    value = known(text, [])
    conversion = module in [Kernel, Range, :timer] and value != text and Process.get({:converted, text})
    if conversion, do: apply(String, conversion, [value]), else: value
  end

  # a struct would bring the code of its module, as File.Stream does to Enum
  def harmless(value) do
    nil = Enum.find(parts(value), &(is_struct(&1) and &1.__struct__ not in [MapSet, Range, Regex, URI]))
    value
  end

  def parts(value) when is_map(value), do: [value | parts(Map.to_list(value))]
  def parts(value) when is_tuple(value), do: [value | Enum.flat_map(Tuple.to_list(value), &parts/1)]
  def parts(value) when is_list(value), do: [value | Enum.flat_map(value, &parts/1)]
  def parts(value), do: [value]

  # `left || right`: a variable takes `right` as its default
  def either(left, right) do
    default = if is_binary(left) and left =~ ~r/^(\$\{\w+:-)*\$\{\w+\}+$/, do: right.(), else: false

    cond do
      default == nil or raised?(default) -> left
      is_binary(default) and default =~ "}" and not text?(default) -> known(left) || default
      default && (is_binary(default) or is_atom(default) or is_number(default)) -> String.replace(left, ~r/\}+$/, &":-#{default}#{&1}")
      true -> known(left) || right.()
    end
  end

  defp variable(name, default) do
    case Process.get(:given) do
      %{^name => value} when value != :set -> if value == nil, do: default, else: to_string(value)
      _ -> if name =~ ~r/^\w+$/, do: either("${#{name}}", fn -> default end), else: raise("no name")
    end
  end

  def unknown(code) do
    source = source(code)

    with {_, [{:file, file} | place], _} <- code,
         do: Isthmus.Project.note("\#{#{source}}", "#{file}:#{place[:line]}: #{source} has no value here.")

    with :set <- Map.get(Process.get(:given), source, :set), do: "\#{#{source}}"
  end

  def source(code), do: Isthmus.Project.cached({:source, code}, fn -> code |> Macro.to_string() |> String.replace(~r/\s+/, " ") end)

  def equal?(left, right) do
    cond do
      text?(left) == text?(right) -> left == right
      text?(right) -> equal?(right, left)
      right in [nil, "", []] or not (is_binary(right) or is_atom(right) or is_number(right)) -> known(left) == right
      not (left =~ reference()) -> known("\#{#{inspect(left)} == #{inspect(right)}}") != nil
      true -> to_string(known(left, [:set, right]) || if(left =~ ~r/^#/ or right == false, do: false)) == to_string(right)
    end
  end

  # A value that something depends on. `answers` are those that would lead elsewhere; none if it is only computed with.
  def known(value, answers \\ [:set])
  def known("\#{raise" <> _ = value, _), do: value

  def known("\#{list " <> text = value, answers) do
    text = known(String.replace_suffix(text, "}", ""), answers)
    if text?(text), do: value, else: String.split(text || "", [",", " "], trim: true)
  end

  def known(value, answers) do
    case text?(value) && Regex.run(reference(), value) do
      [_, key | default] ->
        Process.put(:asked, Enum.uniq(Process.get(:asked, []) ++ [{key, answers}]))
        if Process.get(:given)[key] == :set, do: value, else: known(List.first(default), answers)

      _ ->
        value
    end
  end

  # a text that is one variable with its default, or one piece of source
  defp reference, do: ~r/^(?|\$\{(\w+)(?::-((?:[^{}]++|\{(?2)\})*))?\}|#\{(.*)\})$/s
  def text?(value), do: is_binary(value) and String.contains?(value, ["${", "\#{"])
  def raised?(value), do: is_binary(value) and value =~ "\#{raise"
end
