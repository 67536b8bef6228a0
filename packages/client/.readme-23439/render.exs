children = [{Isthmus.Worker, name: Renderer, command: ["node", "renderer.mjs"], pool_size: 2}]
{:ok, _} = Supervisor.start_link(children, strategy: :one_for_one)

IO.puts(Isthmus.Worker.call(Renderer, {:render, "Cart", %{items: 2}}, json: true, timeout: 30_000))
