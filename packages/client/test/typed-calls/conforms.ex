defmodule Conforms do
  @moduledoc "Checks a value against a compiled spec. It raises for a type that it does not know."

  @spec argument?(atom, term) :: boolean
  def argument?(function, value) do
    {:ok, specs} = Code.Typespec.fetch_specs(Shop)
    {_, [{:type, _, :fun, [{:type, _, :product, [type]}, _]}]} = List.keyfind(specs, {function, 1}, 0)
    fits?(value, type, {Shop, %{}})
  end

  defp fits?(value, {literal, _, wanted}, _) when literal in [:atom, :integer], do: value === wanted
  defp fits?(value, {:ann_type, _, [_, type]}, scope), do: fits?(value, type, scope)
  defp fits?(value, {:var, _, name}, {_, variables}), do: variables[name].(value)
  defp fits?(value, {:user_type, _, name, args}, {module, _} = scope), do: named?(value, module, name, args, scope)

  defp fits?(value, {:remote_type, _, [{_, _, module}, {_, _, name}, args]}, scope),
    do: named?(value, module, name, args, scope)

  defp fits?(value, {:type, _, :union, types}, scope), do: Enum.any?(types, &fits?(value, &1, scope))
  defp fits?(value, {:type, _, :range, [{_, _, low}, {_, _, high}]}, _), do: value in low..high
  defp fits?(value, {:type, _, :list, [type]}, scope), do: is_list(value) and Enum.all?(value, &fits?(&1, type, scope))

  defp fits?(value, {:type, line, :nonempty_list, args}, scope),
    do: value != [] and fits?(value, {:type, line, :list, args}, scope)

  defp fits?(value, {:type, _, :tuple, types}, scope) do
    is_tuple(value) and tuple_size(value) == length(types) and
      Enum.all?(Enum.zip_with(Tuple.to_list(value), types, &fits?(&1, &2, scope)))
  end

  defp fits?(value, {:type, _, :map, fields}, _) when fields == :any or not is_map(value), do: is_map(value)

  defp fits?(value, {:type, _, :map, fields}, scope) do
    entries = Map.to_list(value)
    required = Enum.filter(fields, &(elem(&1, 2) == :map_field_exact))
    entry? = fn entry, {_, line, _, types} -> fits?(entry, {:type, line, :tuple, types}, scope) end

    Enum.all?(entries, fn entry -> Enum.any?(fields, &entry?.(entry, &1)) end) and
      Enum.all?(required, fn field -> Enum.any?(entries, &entry?.(&1, field)) end)
  end

  defp fits?(value, {:type, _, name, []}, _) do
    case name do
      any when any in [:any, :term] -> true
      atom when atom in [:atom, :module] -> is_atom(value)
      :pos_integer -> is_integer(value) and value > 0
      :non_neg_integer -> is_integer(value) and value >= 0
      :timeout -> value == :infinity or (is_integer(value) and value >= 0)
      :string -> is_list(value) and Enum.all?(value, &is_integer/1)
      guard -> apply(:erlang, :"is_#{guard}", [value])
    end
  end

  defp named?(value, MapSet, :t, [type], scope), do: is_struct(value, MapSet) and Enum.all?(value, &fits?(&1, type, scope))

  defp named?(value, module, name, args, scope) do
    {:ok, types} = Code.Typespec.fetch_types(module)
    [{body, names}] = for {_, {^name, body, names}} <- types, length(names) == length(args), do: {body, names}
    variables = Map.new(Enum.zip(names, args), fn {{:var, _, name}, type} -> {name, &fits?(&1, type, scope)} end)
    fits?(value, body, {module, variables})
  end
end
