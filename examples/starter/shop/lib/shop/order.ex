defmodule Shop.Order do
  @moduledoc "An order. It is sent to billing, so isthmus.yaml lists it under `structs`."
  defstruct [:id, :cents, items: []]

  @type t :: %__MODULE__{id: integer(), cents: pos_integer(), items: list()}
end
