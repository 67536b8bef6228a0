# Pattern matching on values that may be unknown until run time ("open", see Value). A clause is `{patterns, guard,
# body, scope}`.
defmodule Pattern do
  import Value

  def guarded([{:when, _, all}]), do: {Enum.drop(all, -1), List.last(all)}
  def guarded(patterns), do: {patterns, true}

  def choose([], _, code), do: raised("no clause matches near #{place(code)}")

  def choose([{patterns, guard, body, scope} | rest], values, code) do
    if inner = length(patterns) == length(values) && bind({:when, [], [patterns, guard]}, values, scope) do
      # Stop endless recursion.
      count = Process.get({:entered, body}, 0)
      true = count < 1000 or not is_tuple(body)
      Process.put({:entered, body}, count + 1)
      Interpreter.value(body, inner)
    else
      choose(rest, values, code)
    end
  end

  # Returns a scope in which the pattern's variables get their values from `function`.
  def define(pattern, scope, function) do
    for {name, _, context} = variable when is_atom(context) <- Macro.prewalker(pattern),
        into: scope,
        do: {{:var, name, context}, fn -> function.(variable) end}
  end

  # Returns the scope with the pattern's variables bound, or nil if the pattern does not match.
  def bind(pattern, value, scope), do: match(pattern, value, Map.put(scope, :bound, %{}))

  defp match(_, _, nil), do: nil
  defp match({:_, _, _}, _, scope), do: scope

  defp match({:when, _, [pattern, guard]}, value, scope) do
    inner = match(pattern, value, scope)
    if inner && Interpreter.true?(guard, Map.put(inner, :guard, true)), do: inner
  catch
    :guard_fails -> nil
  end

  defp match({:=, _, [left, right]}, value, scope), do: match(right, value, match(left, value, scope))

  defp match({name, _, context} = variable, value, scope) when is_atom(context) and name != :__MODULE__ do
    if Map.get(scope.bound, name, value) === value, do: define(variable, put_in(scope.bound[name], value), fn _ -> value end)
  end

  defp match({:%, _, [_, map]}, value, scope), do: match(map, value, scope)
  defp match({left, right}, value, scope), do: match({:{}, [], [left, right]}, value, scope)

  # If this run assumes that an unknown value is set, that value matches any list, tuple or map pattern.
  defp match(pattern, %type{} = open, scope)
       when type in [Names, Unknown] and length(pattern) > 0
       when type == Unknown and elem(pattern, 0) in [:{}, :%{}] do
    with ^open <- known(open), do: define(pattern, scope, &unknown/1), else: (other -> match(pattern, other, scope))
  end

  defp match({:{}, _, patterns}, value, scope), do: if(is_tuple(value), do: match(patterns, Tuple.to_list(value), scope))

  defp match({:%{}, _, pairs}, value, scope) do
    for {key, pattern} <- pairs, reduce: if(is_map(value), do: scope) do
      inner -> inner && match({:ok, pattern}, Map.fetch(value, Interpreter.value(key, scope)), inner)
    end
  end

  defp match({:<>, _, [start, rest]}, value, scope) do
    text = known(value)
    if is_binary(text) and String.starts_with?(text, start), do: match(rest, String.replace_prefix(text, start, ""), scope)
  end

  defp match([{:|, _, [first, rest]}], [head | tail], scope), do: match(rest, tail, match(first, head, scope))
  defp match([first | rest], [head | tail], scope), do: match(rest, tail, match(first, head, scope))
  defp match([_ | _], _, _), do: nil
  defp match(literal, value, scope), do: if(equal?(value, Interpreter.value(literal, scope)), do: scope)
end
