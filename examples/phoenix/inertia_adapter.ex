defmodule Shop.InertiaAdapter do
  @moduledoc """
  Renders Inertia's pages in a worker pool. It needs `inertia` 3.0.0-rc2 or newer, and this child instead of `Isthmus.Worker`:

      {Inertia.SSR,
       ssr_adapter: Shop.InertiaAdapter,
       pool: [command: ["node", "--enable-source-maps", "ssr.cjs"], cd: Application.app_dir(:shop, "priv/ssr"), pool_size: 4]}

  Set `config :inertia, ssr: true`. In production, also set `raise_on_ssr_failure: false`, so that the browser renders a
  page when the pool is overloaded or a component throws.
  """
  @behaviour Inertia.SSR.Adapter

  @impl true
  def init(options), do: Keyword.fetch!(options, :pool)

  @impl true
  def children(options) do
    config = Application.get_env(:shop, Shop.Renderer, [])
    [{Isthmus.Worker, Keyword.merge([name: Shop.Renderer] ++ options, config)}]
  end

  @impl true
  def call(page, _options) do
    with {:error, error} <- Isthmus.Worker.try_call(Shop.Renderer, {:render, page}, json: true, timeout: 2000) do
      {:error, Exception.message(error)}
    end
  end
end
