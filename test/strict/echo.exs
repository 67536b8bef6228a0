# The serving side of the checker in reports.test.ts. Its functions fail with whatever their caller sends.

defmodule Echo do
  # Each function gets a route, and with it a rate of reports, of its own.
  for number <- 0..39, do: def(unquote(:"run#{number}")(way, term), do: run(way, term))

  defp run(0, term), do: term
  defp run(1, term), do: exit(term)
  defp run(2, term), do: throw(term)
  defp run(3, term), do: :erlang.error(term)
  defp run(4, term), do: Process.exit(self(), term)

  @doc "OTP removes a filter or handler that crashes."
  def logger, do: {:logger.get_handler_ids(), Keyword.keys(:logger.get_primary_config().filters)}
end
