# Compares what has arrived with what Elixir itself makes of the same text.
defmodule Meant do
  def decode(json), do: JSON.decode!(json)
  def document?(value, json), do: value == JSON.decode!(json) or inspect(value)
  def atoms, do: :erlang.system_info(:atom_count)

  def echo(value), do: value
  def show(value), do: inspect(value)

  def iso?(%module{} = value, text), do: module.compare(value, module.from_iso8601!(text)) == :eq
  def duration?(%Duration{} = value, text), do: value == Duration.from_iso8601!(text) or inspect(value)

  def moment(%DateTime{} = time) do
    [DateTime.to_unix(time, :microsecond), DateTime.to_iso8601(%{time | microsecond: {0, 0}}), time.time_zone]
  end

  def summer do
    time = %{~U[2027-10-31 02:30:00.000007Z] | time_zone: "Europe/Berlin", zone_abbr: "CEST"}
    %{at: %{time | utc_offset: 3600, std_offset: 3600}}
  end
end

IO.puts("ready")
Process.sleep(:infinity)
