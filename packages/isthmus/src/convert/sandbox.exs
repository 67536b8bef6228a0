# Keeps the project's data from running code.
#
# The interpreter calls only pure functions (see Library), but those dispatch on structs: `Enum.into` on a map that looks like a
# File.Stream writes a file. A project can build such a map in too many ways to check them all. So the protocols are consolidated
# for plain data before the project is read, and then they have no implementation to find for any other struct.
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
