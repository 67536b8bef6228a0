defmodule Shop.ReactSSR do
  @moduledoc """
  Renders LiveReact's components in a worker pool. Set `config :live_react, ssr_module: Shop.ReactSSR`.

  In the pool's program, serve `render: ({ args }) => render(...args)`, with the `render` of your `server.js`.
  """

  def render(name, props, slots), do: Isthmus.Worker.call!(Shop.Renderer, {:render, name, props, slots}, json: true)
end
