# Keeps the project's data from running code.
#
# The interpreter calls only pure functions (see Library), but protocols can still cause side effects. For example,
# `Enum.into` writes a file if it is given a map that looks like a File.Stream. There are too many ways to build such a
# map to check them all. So before the project is read, we consolidate the protocols with implementations for plain data
# types only.
defmodule Sandbox do
  @protocols [Collectable, Enumerable, Inspect, List.Chars, String.Chars]
  @types [Any, Atom, BitString, Float, Function, Integer, List, Map, MapSet, Range, Regex, Tuple, URI, Version]

  def close do
    # Functions such as `Enum.sort/2` take a module, which must not be loaded from the project's folder.
    :code.del_path(~c".")

    for protocol <- @protocols do
      types = Enum.filter(@types, &Code.ensure_loaded?(Module.concat(protocol, &1)))
      {:ok, binary} = Protocol.consolidate(protocol, types)
      :code.purge(protocol)
      {:module, _} = :code.load_binary(protocol, ~c"consolidated", binary)
    end
  end
end
