defmodule Isthmus.Worker.Secret do
  @moduledoc false
  # Hides a value from reports, which do not print what a closure holds.
  #
  # A closure stops working when another version of its module is loaded, and supervisors keep these for as long as
  # they run. So add nothing to this module.

  @spec hide(value) :: (() -> value) when value: term
  def hide(value), do: fn -> value end
end
