# Elixir as it is understood here. A scope maps variables to functions that give their values, and has `module`, `file`, `imports`,
# aliases, and `wanted`: which statements are worth looking at.
defmodule Isthmus.Code do
  import Isthmus.Value
  alias Isthmus.Project
  @definitions [:@, :def, :defp, :defdelegate, :defguard, :defguardp, :defmodule, :defstruct]
  # macros of Kernel that become what is understood here
  @expanded [:sigil_c, :sigil_C, :sigil_s, :sigil_S, :sigil_w, :sigil_W, :put_in, :update_in, :tap, :then]

  # what fails has no value here
  def value(code, scope) do
    eval(code, scope)
  rescue
    _ -> unknown(code)
  end

  defp eval({:__block__, _, [_ | _] = statements}, scope) do
    {last, before} = List.pop_at(statements, -1)
    value(last, Enum.reduce(before, scope, &statement/2))
  end

  defp eval({:defmodule, _, [{:__aliases__, _, _} = module, [do: body]]}, scope) do
    module = Module.concat([scope.module | elem(module, 2)])
    body(body, %{scope | module: module, wanted: &match?({name, _, [_ | _]} when name in @definitions, &1)})
  end

  defp eval({type, _, [head | body]}, scope) when type in [:def, :defp] do
    {{name, meta, all}, guard} = with {:when, _, [head, guard]} <- head, do: {head, guard}, else: (_ -> {head, true})
    scope = Map.put(scope, :attributes, attributes(scope))
    patterns = Enum.map(all || [], &with({:\\, _, [pattern, _]} <- &1, do: pattern))
    defaults = for {{:\\, _, [_, default]}, place} <- Enum.with_index(all || []), do: {place, default}

    # with fewer arguments, it calls itself with the last defaults
    shorter =
      for count <- 1..length(defaults)//1, missing = Enum.take(defaults, -count) do
        given = Macro.generate_arguments(length(patterns) - count, __MODULE__)
        {given, true, {name, meta, Enum.reduce(missing, given, &List.insert_at(&2, elem(&1, 0), elem(&1, 1)))}, scope}
      end

    clauses = for [{:do, body} | _] <- body, do: {patterns, guard, body, scope}
    Process.put({:def, scope.module, name}, Project.clauses(scope.module, name) ++ shorter ++ clauses)
  end

  defp eval({type, meta, [{:when, _, [head, test]}]}, scope) when type in [:defguard, :defguardp],
    do: eval({:def, meta, [head, [do: test]]}, scope)

  defp eval({:defdelegate, meta, [{name, _, all} = head, options]}, scope) do
    arguments = Enum.map(all || [], &with({:\\, _, [variable, _]} <- &1, do: variable))
    eval({:def, meta, [head, [do: {{:., meta, [options[:to], options[:as] || name]}, meta, arguments}]]}, scope)
  end

  defp eval({:defstruct, _, [fields]}, scope), do: Process.put({:struct, scope.module}, lazy(fields, scope))

  defp eval({:@, _, [{name, _, [code]}]}, scope) do
    value = named(name, lazy(code, Map.put(scope, :attributes, attributes(scope))), scope)
    Process.put({:@, scope.module}, Map.put(attributes(scope), name, value))
  end

  defp eval({:@, _, [{name, _, _}]}, scope), do: attributes(scope)[name].()
  defp eval({:__MODULE__, _, _}, scope), do: scope.module
  defp eval({:__DIR__, _, _}, scope), do: Path.dirname(scope.file)
  defp eval({:__aliases__, _, [first | rest]}, scope), do: Module.concat([scope[{:alias, first}] || value(first, scope) | rest])
  defp eval({name, _, context}, scope) when is_atom(name) and is_atom(context), do: Map.fetch!(scope, {:var, name, context}).()
  defp eval({:=, _, [_, code]}, scope), do: value(code, scope)
  defp eval({:|>, _, [left, right]}, scope), do: left |> Macro.pipe(right, 0) |> value(scope)
  defp eval({:||, _, [left, right]}, scope), do: either(value(left, scope), lazy(right, scope))
  defp eval({name, _, [left, right]}, scope) when name in [:or, :when], do: known(value(left, scope)) || value(right, scope)
  defp eval({name, _, [left, right]}, scope) when name in [:&&, :and], do: known(value(left, scope)) && value(right, scope)
  defp eval({:raise, _, _} = code, _), do: "\#{#{source(code)}}"
  defp eval({:unless, meta, [test, branches]}, scope), do: eval({:if, meta, [{:!, meta, [test]}, branches]}, scope)
  defp eval({:if, _, [test, branches]}, scope), do: branch([{test, branches[:do]}, {true, branches[:else]}], scope)
  defp eval({:cond, _, [[do: clauses]]}, scope), do: branch(for({:->, _, [[test], body]} <- clauses, do: {test, body}), scope)
  defp eval({:case, _, [code, [do: clauses]]}, scope), do: choose(arrows(clauses, assign(code, scope)), [value(code, scope)])
  defp eval({:match?, _, [pattern, code]}, scope), do: bind(pattern, value(code, scope), scope) != nil
  defp eval({:try, _, [parts]}, scope), do: otherwise(value(parts[:do], scope), parts, scope)

  # as Enum.map, which keeps a variable with several names
  defp eval({:for, meta, [{:<-, _, [{_, _, nil} = item, all]}, [do: body]]} = code, scope),
    do: call(Enum, :map, eval([all, {:fn, meta, [{:->, meta, [[item], body]}]}], scope), code)

  defp eval({name, _, arguments}, scope) when name in [:with, :for] do
    {steps, options} = Enum.split_while(arguments, &(not is_list(&1)))
    options = Enum.concat(options)
    items = fn -> for inner <- each(steps, scope), do: value(options[:do], inner) end

    cond do
      name == :with -> steps(steps, options, scope)
      options[:reduce] -> Enum.reduce(each(steps, scope), value(options[:reduce], scope), &choose(arrows(options[:do], &1), [&2]))
      true -> Enum.into(if(options[:uniq], do: Enum.uniq(items.()), else: items.()), value(options[:into] || [], scope))
    end
  end

  defp eval({:fn, _, clauses}, scope) do
    [{patterns, _, _, _} | _] = clauses = arrows(clauses, scope)
    call = &choose(clauses, &1)
    Enum.fetch!([fn -> call.([]) end, &call.([&1]), &call.([&1, &2]), &call.([&1, &2, &3])], length(patterns))
  end

  defp eval({:&, _, [{:/, _, [{name, meta, _}, arity]}]}, scope) when is_integer(arity) and name != :&,
    do: eval({:&, meta, [{name, meta, for(place <- 1..arity//1, do: {:&, meta, [place]})}]}, scope)

  defp eval({:&, _, [place]}, scope) when is_integer(place), do: eval({:"&#{place}", [], nil}, scope)

  defp eval({:&, meta, [body]}, scope) do
    arity = Enum.max([0 | for({:&, _, [place]} when is_integer(place) <- Macro.prewalker(body), do: place)])
    eval({:fn, meta, [{:->, meta, [for(place <- 1..arity//1, do: {:"&#{place}", [], nil}), body]}]}, scope)
  end

  defp eval({:<<>>, _, parts}, scope), do: parts |> eval(scope) |> IO.iodata_to_binary()
  defp eval({:"::", _, [code, {:binary, _, _}]}, scope), do: value(code, scope)
  defp eval({:sigil_r, _, [text, options]}, scope), do: Regex.compile!(value(text, scope), to_string(options))
  defp eval({name, _, [_, _]} = code, scope) when name in @expanded, do: code |> Macro.expand_once(__ENV__) |> eval(scope)
  defp eval({:{}, _, items}, scope), do: items |> eval(scope) |> List.to_tuple()

  defp eval({:%, _, [name, map]}, scope) do
    fields = Process.get({:struct, Project.load(value(name, scope))}).()
    Map.merge(Map.new(fields, &if(is_atom(&1), do: {&1, nil}, else: &1)), eval(map, scope))
  end

  defp eval({:%{}, _, [{:|, _, [map, pairs]}]}, scope), do: pairs |> eval(scope) |> Enum.into(value(map, scope)) |> harmless()
  defp eval({:%{}, _, pairs}, scope), do: pairs |> eval(scope) |> Map.new() |> harmless()
  defp eval({name, _, ends} = code, scope) when name in [:.., :"..//"], do: call(Range, :new, eval(ends, scope), code)
  defp eval({{:., _, [function]}, _, arguments}, scope), do: apply(value(function, scope), eval(arguments, scope))

  defp eval({{:., _, [owner, name]}, _, arguments} = code, scope) do
    case value(owner, scope) do
      %{^name => field} -> field
      module when is_atom(module) -> Project.call(module, name, eval(arguments, scope), code, scope)
    end
  end

  defp eval({:config, meta, [app, key, options]}, %{config: _} = scope),
    do: eval({:config, meta, [app, [{:{}, [], [key, options]}]]}, scope)

  defp eval({:config, meta, [app, options]}, %{config: _} = scope) do
    for part <- if(is_list(options), do: Enum.map(options, &[&1]), else: [options]),
        scope.wanted.({:config, meta, [app, part]}),
        do: Project.config(scope.config, value(app, scope), value(part, scope))
  end

  defp eval({name, _, arguments} = code, scope) when is_atom(name) do
    has? =
      &(Project.clauses(Project.load(&1), name) != [] or (&1 in [System, Application] and function_exported?(&1, name, length(arguments))))

    Project.call(Enum.find([scope.module | scope.imports], Kernel, has?), name, eval(arguments, scope), code, scope)
  end

  # a function as an option
  defp eval({key, {name, _, _} = code}, _) when is_atom(key) and name in [:fn, :&], do: {key, unknown(code)}

  # other children would only bring questions of their own
  defp eval({{:__aliases__, _, _} = name, argument}, scope) when not is_atom(argument) do
    module = value(name, scope)
    {module, if(inspect(module) =~ ~r/Cluster|Supervisor/ or Project.has?(module, :starts), do: value(argument, scope))}
  end

  defp eval({left, right}, scope), do: {value(left, scope), value(right, scope)}
  defp eval([{:|, _, [first, rest]}], scope), do: [value(first, scope) | List.wrap(value(rest, scope))]
  defp eval([first | rest], scope), do: [value(first, scope) | eval(rest, scope)]
  defp eval(literal, _), do: literal

  # statements for what they declare, and those that are wanted for what they do
  def body({:__block__, _, statements}, scope), do: Enum.reduce(statements, scope, &statement/2)
  def body(list, scope) when is_list(list), do: assign({:=, [], [{:topologies, [], nil}, list]}, scope)
  def body(code, scope), do: statement(code, scope)

  defp statement({:alias, _, [{{:., _, [base, :{}]}, _, names}]}, scope),
    do: for({_, _, name} <- names, into: scope, do: {{:alias, List.last(name)}, Module.concat([value(base, scope) | name])})

  defp statement({:alias, _, [{:__aliases__, _, _} = module | options]}, scope),
    do: Map.put(scope, {:alias, List.last(elem(Enum.concat(options)[:as] || module, 2))}, value(module, scope))

  defp statement({:import, _, [module | _]}, scope), do: %{scope | imports: [value(module, scope) | scope.imports]}

  defp statement(code, scope) do
    wanted? =
      Project.cached({scope.wanted, scope.file, with({_, [_ | _] = place, _} <- code, do: place)}, fn ->
        Enum.any?(Macro.prewalker(code), scope.wanted)
      end)

    if wanted? or match?({:defmodule, _, _}, code), do: value(code, scope)
    assign(code, scope)
  end

  defp assign({:=, _, [pattern, code]}, scope) do
    whole = lazy(code, scope)

    for {name, _, context} = variable when is_atom(context) <- Macro.prewalker(pattern), name != :__MODULE__, into: assign(code, scope) do
      part = fn -> if inner = bind(pattern, whole.(), scope), do: value(variable, inner), else: unknown(variable) end
      {{:var, name, context}, named(name, part, scope)}
    end
  end

  defp assign({:defmodule, _, [{_, _, [name | _]}, _]}, %{module: outer} = scope) when outer != nil,
    do: Map.put(scope, {:alias, name}, Module.concat(outer, name))

  defp assign({name, _, [test | _]}, scope) when name in [:if, :unless, :case], do: assign(test, scope)
  defp assign({name, _, operands}, scope) when name in [:&&, :and, :!, :==, :!=, :<, :>, :in], do: Enum.reduce(operands, scope, &assign/2)
  defp assign(_, scope), do: scope

  # a function has the attributes as they were where it was defined
  defp attributes(scope), do: scope[:attributes] || Process.get({:@, scope.module}, %{})

  # for a file that only names its topologies
  defp named(name, value, scope) do
    if scope.file == Project.file() and to_string(name) =~ ~r/topolog|children/, do: Process.put(:named, Process.get(:named, []) ++ [value])
    value
  end

  defp lazy(code, scope) do
    key = make_ref()
    fn -> Project.once(key, fn -> value(code, scope) end) end
  end

  defp branch([{test, body} | rest], scope) do
    scope = assign(test, scope)
    if known(value(test, scope)), do: value(body, scope), else: branch(rest, scope)
  end

  defp steps([], options, scope), do: value(options[:do], scope)

  defp steps([{:<-, _, [pattern, code]} | rest], options, scope) do
    found = value(code, scope)
    if inner = bind(pattern, found, scope), do: steps(rest, options, inner), else: otherwise(found, options, scope)
  end

  defp steps([other | rest], options, scope), do: steps(rest, options, statement(other, scope))
  defp otherwise(value, parts, scope), do: if(parts[:else], do: choose(arrows(parts[:else], scope), [value]), else: value)

  # the scopes in which the body of a `for` runs
  defp each([], scope), do: [scope]

  defp each([{:<-, _, [pattern, code]} | rest], scope),
    do: for(item <- known(value(code, scope), []), inner = bind(pattern, item, scope), one <- each(rest, inner), do: one)

  defp each([test | rest], scope), do: if(known(value(test, scope)), do: each(rest, assign(test, scope)), else: [])

  defp arrows(clauses, scope) do
    for {:->, _, [head, body]} <- clauses do
      with [{:when, _, all}] <- head, do: {Enum.drop(all, -1), List.last(all), body, scope}, else: (_ -> {head, true, body, scope})
    end
  end

  def choose([{patterns, _, body, _} | _] = clauses, values) do
    with nil <- Enum.find_value(clauses, &applicable(&1, values)) do
      place = Enum.find_value(Macro.prewalker([patterns, body]), &with({_, [_ | _] = place, _} <- &1, do: place, else: (_ -> nil)))
      "\#{raise: no clause matches#{if place[:file], do: " near #{place[:file]}:#{place[:line]}"}}"
    else
      {body, inner} -> enter(body, inner)
    end
  end

  defp applicable({patterns, guard, body, scope}, values),
    do: if(inner = length(patterns) == length(values) && bind({:when, [], [patterns, guard]}, values, scope), do: {body, inner})

  # against recursion without an end
  defp enter(body, scope) do
    true = (Process.put({:entered, body}, Process.get({:entered, body}, 0) + 1) || 0) < 1000 or not is_tuple(body)
    value(body, scope)
  end

  # the scope with the variables of a pattern, or nil
  defp bind(pattern, value, scope), do: match(pattern, value, Map.put(scope, :bound, %{}))
  defp match(_, _, nil), do: nil
  defp match({:_, _, _}, _, scope), do: scope

  defp match({:when, _, [pattern, guard]}, value, scope) do
    inner = match(pattern, value, scope)
    if inner && known(value(guard, Map.put(inner, :guard, true))), do: inner
  catch
    :guard_fails -> nil
  end

  defp match({:=, _, [left, right]}, value, scope), do: match(right, value, match(left, value, scope))
  defp match({:^, _, [code]}, value, scope), do: if(equal?(value, value(code, scope)), do: scope)

  defp match({name, _, context}, value, scope) when is_atom(context) and name != :__MODULE__ do
    if Map.get(scope.bound, name, value) == value,
      do: Map.merge(scope, %{{:var, name, context} => fn -> value end, bound: Map.put(scope.bound, name, value)})
  end

  defp match({:%, _, [_, map]}, value, scope), do: match(map, value, scope)
  defp match({left, right}, value, scope), do: match({:{}, [], [left, right]}, value, scope)

  defp match(pattern, "\#{" <> _ = text, scope) when is_tuple(hd(pattern)) or elem(pattern, 0) in [:{}, :%{}] do
    inner =
      for {name, _, context} = code when is_atom(context) <- Macro.prewalker(pattern),
          into: scope,
          do: {{:var, name, context}, fn -> unknown(code) end}

    with ^text <- known(text), do: inner, else: (other -> match(pattern, other, scope))
  end

  defp match({:{}, _, patterns}, value, scope), do: if(is_tuple(value), do: match(patterns, Tuple.to_list(value), scope))

  defp match({:%{}, _, pairs}, value, scope) when is_map(value),
    do: Enum.reduce(pairs, scope, fn {key, pattern}, inner -> match({:ok, pattern}, Map.fetch(value, value(key, scope)), inner) end)

  defp match({:<>, _, [start, rest]}, value, scope) do
    text = known(value, [])
    if is_binary(text) and String.starts_with?(text, start), do: match(rest, String.replace_prefix(text, start, ""), scope)
  end

  defp match([{:|, _, [first, rest]}], [head | tail], scope), do: match(rest, tail, match(first, head, scope))
  defp match([first | rest], [head | tail], scope), do: match(rest, tail, match(first, head, scope))
  defp match(pattern, _, _) when is_tuple(hd(pattern)) or elem(pattern, 0) == :%{}, do: nil
  defp match({:<<>>, _, _}, _, _), do: raise("no pattern of bytes is understood")
  defp match(literal, value, scope), do: if(equal?(value, value(literal, scope)), do: scope)
end
