defmodule MyApp.Order do
  defstruct [:id, :placed_at, status: :open, tags: MapSet.new()]

  @type t :: %__MODULE__{
          id: pos_integer | nil,
          placed_at: DateTime.t() | nil,
          status: :open | :paid,
          tags: MapSet.t(String.t())
        }
end

defmodule MyApp.Point do
  defstruct [:x, :y]
end

defmodule MyApp.Catalog do
  @type option :: {:currency, :eur | :usd} | {:gross, boolean}
  @type tree(value) :: :leaf | {tree(value), value, tree(value)}
  @opaque basket :: {binary, [MyApp.Order.t()]}

  @doc """
  The price of a title, in cents. */ export const no = 1; /*

  More than a summary.
  """
  @spec price(String.t(), [option]) :: {:ok, pos_integer} | {:error, :not_found}
  def price(title, options \\ [])
  def price("", _options), do: {:error, :not_found}
  def price(title, options), do: {:ok, String.length(title) + length(options)}

  @spec between(integer, String.t(), integer) :: boolean
  def between(low \\ 0, title, high \\ 10), do: String.length(title) in low..high

  @spec double(integer) :: integer
  @spec double(value) :: [value] when value: atom | String.t()
  def double(value) when is_integer(value), do: 2 * value
  def double(value), do: [value, value]

  @spec find(MyApp.Order.t()) :: tree(MyApp.Order.t())
  def find(order), do: {:leaf, order, :leaf}

  @deprecated "Use carts instead"
  @spec basket() :: basket
  def basket, do: {"", []}

  @spec stock() :: %{optional(String.t()) => non_neg_integer}
  def stock, do: %{"book" => 1}

  @spec search(keyword, charlist) :: keyword(integer)
  def search(options, _title), do: options

  @spec schema(Ecto.Schema.t()) :: %{required(:name) => String.t(), optional(:size) => float}
  def schema(_schema), do: %{name: ""}

  def free?(_title, class), do: class

  defp hidden, do: 1
  def visible, do: hidden()
end
