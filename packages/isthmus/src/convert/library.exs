# The allowlist of pure Elixir and OTP functions that a project may call. It also defines how they handle "open" values,
# which are not known until run time (see Value).
defmodule Library do
  import Value
  @containers [Access, Enum, Keyword, List, Map, MapSet, Tuple, :lists, :maps, :proplists]
  @only %{
    Macro => ~w(camelize underscore)a,
    Module => ~w(concat safe_concat)a,
    erlang: ~w(atom_to_binary atom_to_list binary_to_integer element list_to_atom list_to_binary)a,
    inet: ~w(ntoa parse_address parse_ipv4_address parse_ipv6_address)a,
    timer: ~w(seconds minutes hours)a
  }
  @pure [Atom, Base, Float, Integer, Kernel, Path, Range, Regex, String, URI, Version, :binary, :string] ++
          @containers ++ Map.keys(@only)
  @impure ~w(apply exit send throw spawn spawn_link spawn_monitor struct struct! wildcard)a
  @by_key ~w(at delete drop fetch fetch! get get_lazy has_key? member? pop take)a
  @conversions ~w(to_atom to_existing_atom to_integer to_float)a

  def call(module, name, [variable | default], _) when {module, name} in [{System, :get_env}, {:os, :getenv}],
    do: variable(to_string(variable), List.first(default))

  def call(System, :fetch_env!, [name], _), do: variable(name, nil) || raised("#{name} is not set")
  def call(System, :fetch_env, [name], _), do: if(value = known(variable(name, nil)), do: {:ok, value}, else: :error)
  def call(System, :halt, _, code), do: raised(source(code))
  def call(module, name, [], _) when {module, name} in [{Node, :self}, {Kernel, :node}], do: variable("RELEASE_NODE", nil)
  def call(:erlang, :binary_to_atom, [text | _], code), do: call(String, :to_atom, [text], code)

  # Elixir 1.21 renames to_atom/1, but the Elixir that runs this script may be older.
  def call(module, :to_unsafe_atom, [text], code) when module in [String, List], do: call(module, :to_atom, [text], code)

  def call(Kernel, :++, [left, right], _), do: List.wrap(left) ++ List.wrap(right)
  def call(Kernel, name, [left, right], _) when name in [:==, :===], do: equal?(left, right) or apply(Kernel, name, [left, right])

  def call(Kernel, name, [left, right], _) when name in [:!=, :!==],
    do: not equal?(left, right) and apply(Kernel, name, [left, right])

  def call(Kernel, :in, [value, %Range{} = range], _), do: open?(value) or value in range
  def call(Kernel, :in, [value, all], _), do: Enum.any?(all, &equal?(value, &1))
  def call(Kernel, name, [value], _) when name in [:!, :not], do: !known(value)
  def call(Kernel, :is_nil, [value], _), do: known(value) == nil
  def call(Kernel, :is_binary, [text], _) when is_binary(text), do: known(text) != nil

  def call(Integer, :parse, ["${" <> _ = text], _),
    do: if(text =~ ~r/:-(?![$\d])/ and not open?(known(text)), do: :error, else: {text, ""})

  def call(String, name, ["${" <> _ = text], _) when name in [:downcase, :upcase] do
    Run.note("The application applies String.#{name} to #{text}, but isthmus form does not. Set the variable to the converted value.", hd(Regex.run(~r/..\w+/, text)))
    String.replace(text, ~r/:-[^$]*/, &apply(String, name, [&1]))
  end

  def call(URI, :parse, ["${" <> _ = url], code),
    do: Map.new(Map.from_struct(%URI{}), fn {key, _} -> {key, %Unknown{source: source(code), url: url}} end)

  # Splitting a variable gives %Names{}, which is written back as that one variable unless the code changes individual
  # names.
  def call(String, :split, ["${" <> _ = text, between | _], _) when between in [",", ", ", " "], do: %Names{text: text}
  def call(String, :split, ["${" <> _ = text], _), do: %Names{text: text}
  def call(Enum, name, [%Names{} = names | _], _) when name in [:reject, :filter, :uniq], do: names

  def call(Enum, :map, [%Names{} = names, function] = arguments, code),
    do: if(function.("${_}") == "${_}", do: names, else: pure(Enum, :map, arguments, code))

  def call(Stream, name, arguments, code), do: call(Enum, name, arguments, code)

  # An unset variable is still the truthy string "${NAME}", so predicates must resolve it with known/1.
  def call(Enum, name, [all], code) when name in [:any?, :all?], do: call(Enum, name, [all, & &1], code)

  def call(Enum, name, [all | test], code)
      when name in ~w(any? all? filter find find_value reject split_with)a or (name == :count and test != []) do
    pure(Enum, name, [all | List.update_at(test, -1, fn test -> &known(test.(&1)) end)], code)
  end

  # Skip conversions of an environment variable, because our YAML reader converts the value itself. Only a variable
  # whose default is false is converted here, because that default is not a string.
  def call(module, name, [value], code) when name in [:to_charlist, :to_string, :trim | @conversions] and module in @pure do
    if name in @conversions, do: Process.put({:converted, value}, name)

    cond do
      open?(value) and not (inspect(value) =~ ":-false}" and name in @conversions) -> value
      module == Kernel -> if name == :to_string, do: to_string(value), else: to_charlist(value)
      true -> pure(module, name, [value], code)
    end
  end

  def call(Kernel, :<>, parts, code) do
    if Enum.any?(parts, &is_struct/1), do: Enum.find(parts, &raises?/1) || unknown(code), else: IO.iodata_to_binary(parts)
  end

  def call(module, name, arguments, code), do: pure(module, name, arguments, code)

  defp pure(module, name, arguments, code) do
    true = module in @pure and name not in @impure and name in Map.get(@only, module, [name])
    # Container functions inspect only the container and the key, so their other arguments may be unknown until run
    # time.
    count = if module in @containers, do: if(name in @by_key, do: 2, else: 1), else: length(arguments)
    {examined, carried} = Enum.split(arguments, count)
    examined = Enum.map(examined, &operand(&1, module))

    case Enum.find(examined, &open?/1) do
      nil -> apply(module, name, examined ++ carried)
      %Unknown{raises: true} = raised -> raised
      %_{} -> unknown(code)
      # Include the arguments in the source, because one helper function may read many different variables.
      _ -> unknown({{:., [], [module, name]}, elem(code, 1), Macro.escape(arguments)})
    end
  end

  defp operand(%Unknown{} = value, _), do: value

  # A variable's default is still a string after String.to_integer, but arithmetic needs the number.
  defp operand(open, module) do
    value = known(open)
    conversion = module in [Kernel, Range, :timer] and value != open and Process.get({:converted, open})
    if conversion, do: apply(String, conversion, [value]), else: value
  end
end
