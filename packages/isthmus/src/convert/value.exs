# A run evaluates the application once, under one set of assumptions about the environment. Each run is a process that
# keeps its state in the process dictionary.
defmodule Run do
  def all(key), do: Process.get(key, [])
  def add(key, item), do: item in all(key) || Process.put(key, all(key) ++ [item])
  def given, do: Process.get(:given)

  # Adds a comment for the user. It is shown only if the printed topologies contain the string `about`.
  def note(text, about \\ ""), do: add(:notes, {about, text})

  # Memoizes a result for this run. A recursive call gets nil.
  def once(key, function) do
    unless Process.get({:once, key}) do
      Process.put({:once, key}, {nil})
      Process.put({:once, key}, {function.()})
    end

    elem(Process.get({:once, key}), 0)
  end

  # Memoizes a result across all runs.
  def cached(key, function) do
    with :none <- :persistent_term.get(key, :none), do: tap(function.(), &:persistent_term.put(key, &1))
  end
end

# An expression that only the running application can evaluate. `raises` is true if the expression raises an exception.
# If the expression is a part of a URL, such as its host, `url` holds that URL.
defmodule Unknown, do: defstruct([:source, :place, :url, raises: false])

# A list of names that comes from splitting an environment variable at commas or spaces.
defmodule Names, do: defstruct([:text])

# A value is "open" if it is not known until run time: an Unknown, a Names, or a string that contains environment
# variables in our YAML syntax, `${NAME:-default}`.
defmodule Value do
  @variable ~S"^\$\{(\w+)(?::-((?:[^{}]++|\{(?2)\})*))?\}$"

  def open?(value), do: is_struct(value, Unknown) or is_struct(value, Names) or (is_binary(value) and value =~ "${")
  def raises?(value), do: match?(%Unknown{raises: true}, value)
  def raised(source), do: %Unknown{source: source, raises: true}

  def unknown(code) do
    unknown = %Unknown{source: source(code), place: place(code)}
    Run.add(:unknown, unknown)
    with :set <- Map.get(Run.given(), unknown, :set), do: unknown
  end

  def source(code), do: Run.cached({:source, code}, fn -> String.replace(Macro.to_string(code), ~r/\s+/, " ") end)
  def place({_, [{:file, file} | meta], _}), do: "#{file}:#{meta[:line]}"
  def place(_), do: nil

  def variable(name, default) do
    true = name =~ ~r/^\w+$/

    case Map.get(Run.given(), name, :set) do
      :set -> either("${#{name}}", fn -> default end)
      nil -> default
      value -> to_string(value)
    end
  end

  # Evaluates `left || right`. If `left` is an environment variable, `right` becomes its default.
  def either(left, right) do
    default = is_binary(left) and left =~ ~r/^(\$\{\w+:-)*\$\{\w+\}+$/ and right.()

    cond do
      default == nil or raises?(default) ->
        left

      default && simple?(default) && (open?(default) or not ("#{default}" =~ "}")) ->
        String.replace(left, ~r/\}+$/, &":-#{default}#{&1}")

      true ->
        known(left) || right.()
    end
  end

  # Resolves a value that a branch depends on. If the value is open, it counts as unset unless this run assumes
  # otherwise. It is also recorded under `:asked`, so that later runs try the other possibilities.
  def known(value, answers \\ [])
  def known(%Unknown{raises: false, url: nil} = value, answers), do: if(set?(value, answers), do: value)

  def known(%Names{text: text} = names, answers) do
    text = known(text, answers) || ""
    if open?(text), do: names, else: String.split(text, [",", " "], trim: true)
  end

  def known(value, answers) do
    case is_binary(value) && Regex.run(Regex.compile!(@variable), value) do
      [_, name | default] -> if set?(name, answers), do: value, else: known(List.first(default), answers)
      _ -> value
    end
  end

  # Every release sets these variables.
  defp set?("RELEASE_NODE", _), do: true
  defp set?(name, []) when name in ~w(RELEASE_NAME RELEASE_ROOT RELEASE_VSN), do: true

  defp set?(question, answers) do
    for answer <- answers ++ [:set], do: Run.add(:asked, {question, answer})
    Run.given()[question] == :set
  end

  def equal?(left, right) do
    cond do
      open?(left) == open?(right) -> left === right
      open?(right) -> equal?(right, left)
      right in [nil, ""] or not simple?(right) -> known(left) == right
      is_binary(left) and not (left =~ Regex.compile!(@variable)) -> known(unknown({:==, [], [left, right]})) != nil
      true -> (known(left, [right]) || false) in [right, to_string(right)]
    end
  end

  defp simple?(value), do: is_binary(value) or is_atom(value) or is_number(value)

  def parts(value) when is_map(value), do: [value | parts(Map.to_list(value))]
  def parts(value) when is_tuple(value), do: parts(Tuple.to_list(value))
  def parts(value) when is_list(value), do: Enum.flat_map(value, &parts/1)
  def parts(value), do: [value]

  # Prepares a value for plain-values.ts, which recognizes an Unknown by the private-use character before it.
  def export(%Unknown{source: source, place: place}) do
    if place, do: Run.note("#{place}: #{source} could not be evaluated.")
    "\uE000{#{source}}"
  end

  def export(%Names{text: text}), do: text
  def export(value) when is_function(value), do: "\uE000{fn}"
  def export(value) when is_map(value), do: :maps.map(fn _, item -> export(item) end, value)
  def export(value) when is_tuple(value), do: value |> Tuple.to_list() |> export() |> List.to_tuple()
  def export(value) when is_list(value), do: Enum.map(value, &export/1)
  def export(value), do: value
end
