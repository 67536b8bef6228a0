# Interprets the subset of Elixir that configurations and application modules use. Evaluation is lazy, and an expression that
# cannot be evaluated becomes an Unknown instead of an error.
#
# A scope maps each variable to a function that returns its value. It also holds `module`, `file`, `imports`, the aliases, and
# `wanted`, a predicate that selects the statements to evaluate for their side effects.
defmodule Interpreter do
  import Value
  @definitions ~w(@ def defp defdelegate defguard defguardp defmodule defstruct)a
  # Options whose value is a function. They cannot be converted, so a comment shows their source.
  @functions ~w(connect disconnect list_nodes resolver ec2_tagvalue)a
  # Kernel macros that expand to forms the interpreter understands.
  @expanded ~w(|> match? put_in sigil_c sigil_s sigil_S sigil_w sigil_W tap then unless update_in)a

  # Evaluates code. If that fails, the result is an Unknown.
  def value(code, scope) do
    eval(code, scope)
  rescue
    _ -> unknown(code)
  end

  defp eval({:__block__, _, statements}, scope) do
    {last, before} = List.pop_at(statements, -1)
    value(last, Enum.reduce(before, scope, &statement/2))
  end

  defp eval({:defmodule, _, [{:__aliases__, _, names}, [do: body]]}, scope) do
    definition? = &match?({name, _, [_ | _]} when name in @definitions, &1)
    statement(body, %{scope | module: Module.concat([scope.module | names]), wanted: definition?})
  end

  defp eval({type, _, [head | body]}, scope) when type in [:def, :defp] do
    {[{name, meta, parameters}], guard} = Pattern.guarded([head])
    scope = Map.put(scope, :attributes, attributes(scope))
    patterns = Enum.map(parameters || [], &with({:\\, _, [pattern, _]} <- &1, do: pattern))
    defaults = for {{:\\, _, [_, default]}, place} <- Enum.with_index(parameters || []), do: {place, default}

    # Default arguments define functions with fewer parameters, which call the full function with the defaults filled in.
    for count <- 1..length(defaults)//1 do
      given = Macro.generate_arguments(length(patterns) - count, __MODULE__)
      all = for {place, default} <- Enum.take(defaults, -count), reduce: given, do: (all -> List.insert_at(all, place, default))
      Project.define(name, {given, true, {name, meta, all}, scope})
    end

    for [{:do, body} | _] <- body, do: Project.define(name, {patterns, guard, body, scope})
  end

  defp eval({type, meta, [{:when, _, [head, test]}]}, scope) when type in [:defguard, :defguardp],
    do: eval({:def, meta, [head, [do: test]]}, scope)

  defp eval({:defdelegate, meta, [{name, _, parameters} = head, options]}, scope) do
    arguments = Enum.map(parameters || [], &with({:\\, _, [variable, _]} <- &1, do: variable))
    eval({:def, meta, [head, [do: {{:., meta, [options[:to], options[:as] || name]}, meta, arguments}]]}, scope)
  end

  defp eval({:defstruct, meta, [fields]}, scope), do: eval({:def, meta, [{:__struct__, meta, []}, [do: fields]]}, scope)

  defp eval({:@, _, [{name, _, [code]}]}, scope) do
    value = lazy(code, Map.merge(scope, %{attributes: attributes(scope), compiling: true}))
    Process.put({:@, scope.module}, Map.put(attributes(scope), name, value))
  end

  defp eval({:@, _, [{name, _, _}]}, scope), do: attributes(scope)[name].()
  defp eval({:__MODULE__, _, _}, scope), do: scope.module
  defp eval({:__DIR__, _, _}, scope), do: Path.dirname(scope.file)
  defp eval({:__aliases__, _, [first | rest]}, scope), do: Module.concat([scope[{:alias, first}] || value(first, scope) | rest])
  defp eval({name, _, context}, scope) when is_atom(context), do: scope[{:var, name, context}].()
  defp eval({name, _, [_, _]} = code, scope) when name in @expanded, do: code |> Macro.expand_once(__ENV__) |> eval(scope)

  defp eval({:=, _, [_, code]}, scope), do: value(code, scope)
  defp eval({:^, _, [variable]}, scope), do: value(variable, scope)
  defp eval({:||, _, [left, right]}, scope), do: either(value(left, scope), lazy(right, scope))
  defp eval({name, _, [left, right]}, scope) when name in [:or, :when], do: true?(left, scope) || value(right, scope)
  defp eval({name, _, [left, right]}, scope) when name in [:&&, :and], do: true?(left, scope) && value(right, scope)
  defp eval({:raise, _, _} = code, _), do: raised(source(code))
  defp eval({:if, _, [test, branches]}, scope), do: branch([{test, branches[:do]}, {true, branches[:else]}], scope)
  defp eval({:cond, _, [[do: clauses]]}, scope), do: branch(for({:->, _, [[test], body]} <- clauses, do: {test, body}), scope)
  defp eval({:case, _, [code, [do: clauses]]}, scope), do: choose(clauses, assign(code, scope), [value(code, scope)])
  defp eval({:try, _, [parts]}, scope), do: otherwise(value(parts[:do], scope), parts, scope)

  defp eval({:with, _, arguments}, scope) do
    {steps, parts} = Enum.split_while(arguments, &is_tuple/1)
    steps(steps, Enum.concat(parts), scope)
  end

  # Evaluate a simple comprehension with Enum.map, which keeps a %Names{} list as a single environment variable.
  defp eval({:for, meta, [{:<-, _, [{_, _, nil} = item, all]}, [do: body]]} = code, scope),
    do: Library.call(Enum, :map, eval([all, {:fn, meta, [{:->, meta, [[item], body]}]}], scope), code)

  defp eval({:for, _, arguments}, scope) do
    {steps, parts} = Enum.split_while(arguments, &is_tuple/1)
    {scopes, parts} = {each(steps, scope), Enum.concat(parts)}

    if Keyword.has_key?(parts, :reduce) do
      Enum.reduce(scopes, value(parts[:reduce], scope), &choose(parts[:do], &1, [&2]))
    else
      items = Enum.map(scopes, &value(parts[:do], &1))
      Enum.into(if(parts[:uniq], do: Enum.uniq(items), else: items), value(parts[:into] || [], scope))
    end
  end

  defp eval({:fn, _, [{:->, _, [head, _]} | _] = clauses}, scope) do
    call = &choose(clauses, scope, &1)
    arity = length(elem(Pattern.guarded(head), 0))
    Enum.fetch!([fn -> call.([]) end, &call.([&1]), &call.([&1, &2]), &call.([&1, &2, &3])], arity)
  end

  defp eval({:&, _, [place]}, scope) when is_integer(place), do: eval({:"&#{place}", [], nil}, scope)

  defp eval({:&, meta, [body]}, scope) do
    body =
      with {:/, _, [{name, meta, _}, arity]} when is_integer(arity) and name != :& <- body,
           do: {name, meta, for(place <- 1..arity//1, do: {:&, meta, [place]})}

    places = for {:&, _, [place]} when is_integer(place) <- Macro.prewalker(body), uniq: true, do: {:"&#{place}", [], nil}
    eval({:fn, meta, [{:->, meta, [Enum.sort(places), body]}]}, scope)
  end

  defp eval({:<<>>, _, parts} = code, scope), do: Library.call(Kernel, :<>, eval(parts, scope), code)
  defp eval({:"::", _, [code, {:binary, _, _}]}, scope), do: value(code, scope)
  defp eval({name, _, ends} = code, scope) when name in [:.., :"..//"], do: Library.call(Range, :new, eval(ends, scope), code)
  defp eval({:sigil_r, _, [text, options]}, scope), do: Regex.compile!(value(text, scope), to_string(options))
  defp eval({:{}, _, items}, scope), do: items |> eval(scope) |> List.to_tuple()
  defp eval({:%, _, [_, {:%{}, _, [{:|, _, _}]} = update]}, scope), do: eval(update, scope)

  defp eval({:%, _, [name, map]}, scope) do
    fields = Supervision.call(value(name, scope), :__struct__, [])
    Map.merge(Map.new(fields, &if(is_atom(&1), do: {&1, nil}, else: &1)), eval(map, scope))
  end

  defp eval({:%{}, _, [{:|, _, [map, pairs]}]}, scope), do: pairs |> eval(scope) |> Enum.into(value(map, scope))
  defp eval({:%{}, _, pairs}, scope), do: pairs |> eval(scope) |> Map.new()

  defp eval({:config, meta, [app, key, options]}, %{config: _} = scope),
    do: eval({:config, meta, [app, [{:{}, [], [key, options]}]]}, scope)

  defp eval({:config, meta, [app, options]}, %{config: _} = scope) do
    for part <- if(is_list(options), do: Enum.map(options, &[&1]), else: [options]),
        scope.wanted.({:config, meta, [app, part]}),
        do: Configuration.merge(scope.config, value(app, scope), value(part, scope))
  end

  defp eval({{:., _, [function]}, _, arguments}, scope), do: apply(value(function, scope), eval(arguments, scope))

  defp eval({{:., _, [owner, name]}, _, arguments} = code, scope) do
    case value(owner, scope) do
      %{^name => field} = map when not is_struct(map, Unknown) -> field
      module when is_atom(module) -> Supervision.call(module, name, eval(arguments, scope), code, scope)
    end
  end

  defp eval({name, _, arguments} = code, scope) when is_atom(name) do
    has? = &(Project.clauses(&1, name) != [] or function_exported?(&1, name, length(arguments)))
    Supervision.call(Enum.find([scope.module | scope.imports], Kernel, has?), name, eval(arguments, scope), code, scope)
  end

  # Call the function with a sample address. If it builds names like app@ip-192-0-2-1, the option `ip_type: ip_name`
  # replaces it.
  defp eval({:ip_to_nodename, {name, _, _} = function}, scope) when name in [:fn, :&] do
    names = value({{:., [], [function]}, [], [["192.0.2.1"], "app"]}, scope)
    {:ip_to_nodename, if(names == [:"app@ip-192-0-2-1"], do: :ip_name, else: unknown(function))}
  end

  defp eval({option, {name, _, _} = function}, _) when option in @functions and name in [:fn, :&], do: {option, unknown(function)}

  # Skip the arguments of child specs that have nothing to do with clustering. Their environment variables would only
  # add branches to explore.
  defp eval({{:__aliases__, _, _} = name, argument}, scope) when not is_atom(argument) do
    module = value(name, scope)
    {module, if(inspect(module) =~ ~r/Cluster|Supervisor/ or Project.has?(module, :starts), do: value(argument, scope))}
  end

  defp eval({left, right}, scope), do: {value(left, scope), value(right, scope)}
  defp eval([{:|, _, [first, rest]}], scope), do: [value(first, scope) | List.wrap(value(rest, scope))]
  defp eval([first | rest], scope), do: [value(first, scope) | eval(rest, scope)]
  defp eval(literal, _), do: literal

  # Returns the scope after a statement.
  def statement({:__block__, _, statements}, scope), do: Enum.reduce(statements, scope, &statement/2)

  def statement({:alias, _, [{{:., _, [base, :{}]}, _, names}]}, scope),
    do: for({_, _, name} <- names, into: scope, do: {{:alias, List.last(name)}, Module.concat([value(base, scope) | name])})

  def statement({:alias, _, [{:__aliases__, _, _} = module | options]}, scope),
    do: Map.put(scope, {:alias, List.last(elem(Enum.concat(options)[:as] || module, 2))}, value(module, scope))

  def statement({:import, _, [module | _]}, scope), do: %{scope | imports: [value(module, scope) | scope.imports]}

  def statement({:defmodule, _, [{_, _, [name | _]}, _]} = code, scope) do
    value(code, scope)
    Map.put(scope, {:alias, name}, Module.concat(scope.module, name))
  end

  def statement(code, scope) do
    key = {scope.wanted, scope.file, with({_, [_ | _] = place, _} <- code, do: place)}
    if Run.cached(key, fn -> Enum.any?(Macro.prewalker(code), scope.wanted) end), do: value(code, scope)
    assign(code, scope)
  end

  defp assign({:=, _, [pattern, code]}, scope) do
    whole = lazy(code, scope)

    Pattern.define(pattern, assign(code, scope), fn variable ->
      if inner = Pattern.bind(pattern, whole.(), scope), do: value(variable, inner), else: unknown(variable)
    end)
  end

  defp assign({name, _, [test | _]}, scope) when name in [:if, :unless, :case], do: assign(test, scope)
  defp assign({name, _, operands}, scope) when name in ~w(&& and ! == != < > in)a, do: Enum.reduce(operands, scope, &assign/2)
  defp assign(_, scope), do: scope

  # A function sees module attributes with the values that they had where it was defined.
  defp attributes(scope), do: scope[:attributes] || Process.get({:@, scope.module}, %{})

  defp lazy(code, scope) do
    key = make_ref()
    fn -> Run.once(key, fn -> value(code, scope) end) end
  end

  def true?(code, scope), do: known(value(code, scope))

  defp branch([{test, body} | rest], scope) do
    scope = assign(test, scope)
    if true?(test, scope), do: value(body, scope), else: branch(rest, scope)
  end

  defp steps([], parts, scope), do: value(parts[:do], scope)

  defp steps([{:<-, _, [pattern, code]} | rest], parts, scope) do
    found = value(code, scope)
    if inner = Pattern.bind(pattern, found, scope), do: steps(rest, parts, inner), else: otherwise(found, parts, scope)
  end

  defp steps([other | rest], parts, scope), do: steps(rest, parts, statement(other, scope))
  defp otherwise(value, parts, scope), do: if(parts[:else], do: choose(parts[:else], scope, [value]), else: value)

  # Returns the scopes in which the body of a `for` runs.
  defp each([], scope), do: [scope]

  defp each([{:<-, _, [pattern, code]} | rest], scope) do
    all = with %Names{} = names <- value(code, scope), do: known(names)
    for item <- all, inner = Pattern.bind(pattern, item, scope), one <- each(rest, inner), do: one
  end

  defp each([test | rest], scope), do: if(true?(test, scope), do: each(rest, assign(test, scope)), else: [])

  defp choose(arrows, scope, values) do
    clauses = for {:->, _, [head, body]} <- arrows, {patterns, guard} = Pattern.guarded(head), do: {patterns, guard, body, scope}
    Pattern.choose(clauses, values, hd(arrows))
  end
end
