# Calls a worker, and says what has arrived in a form that does not depend on the client's conversion.
defmodule Results do
  @options [timeout: 60_000]

  def term do
    case Isthmus.Worker.try_call(Results, :get, @options) do
      {:ok, result} -> {:ok, describe(result)}
      {:error, error} -> {:error, error.code}
    end
  end

  def json do
    with {:error, error} <- Isthmus.Worker.try_call(Results, :get, [json: true, json_library: Results] ++ @options),
         do: {:error, error.message}
  end

  # As a JSON library, this module leaves the reply's text as it is.
  def encode_to_iodata!([]), do: "[]"
  def decode!(text), do: text

  def describe(atom) when is_atom(atom), do: ":" <> hex(Atom.to_string(atom))
  def describe(text) when is_binary(text), do: ~s("#{hex(text)}")
  def describe(integer) when is_integer(integer), do: Integer.to_string(integer)
  def describe(float) when is_float(float), do: "f" <> hex(<<float::float-native>>)
  def describe(list) when is_list(list), do: "[#{Enum.map_join(list, ",", &describe/1)}]"
  def describe(%DateTime{} = time), do: "t#{DateTime.to_unix(time, :microsecond)}"
  def describe(%MapSet{} = set), do: "s[#{sorted(Enum.map(set, &describe/1))}]"
  def describe(map), do: "{#{sorted(for {key, value} <- map, do: "#{describe(key)}=#{describe(value)}")}}"

  defp hex(bytes), do: Base.encode16(bytes, case: :lower)
  defp sorted(parts), do: parts |> Enum.sort() |> Enum.join(",")
end
