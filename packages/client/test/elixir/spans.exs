# Runs with the packages opentelemetry and opentelemetry_api if ERL_LIBS has them, else with the three functions that the guide uses.
if Code.ensure_loaded?(:opentelemetry_app) do
  Application.put_env(:opentelemetry, :traces_exporter, :none)
  {:ok, _} = Application.ensure_all_started(:opentelemetry)

  defmodule Work do
    def in_span(fun), do: :otel_tracer.with_span(:opentelemetry.get_tracer(), "work", %{}, fn _ -> fun.() end)
  end
else
  defmodule OpenTelemetry.Ctx do
    def clear, do: Process.delete(:headers)
  end

  defmodule :otel_propagator_text_map do
    def extract(headers), do: Process.put(:headers, headers)
    def inject([]), do: Process.get(:headers, [])
  end

  defmodule Work do
    def in_span(fun) do
      id = &Base.encode16(:rand.bytes(&1), case: :lower)
      Process.put(:headers, [{"traceparent", "00-#{id.(16)}-#{id.(8)}-01"}])
      fun.()
    end
  end
end

guide = File.read!(Path.join(__DIR__, "../../../../docs/guides/tracing.md"))
[source] = Regex.run(~r/defmodule MyApp.Span do.*?\nend\n/s, guide)
Code.eval_string(source)

defmodule Spans do
  use GenServer

  def init(_), do: {:ok, nil}
  def handle_call(:parent, _from, cast), do: {:reply, parent(), cast}
  def handle_call(:cast, _from, cast), do: {:reply, cast, cast}
  def handle_call(:token, _from, cast), do: {:reply, :seq_trace.get_token(), cast}
  # the call has the token, although this process has not set it
  def handle_call({:pass, to}, _from, cast), do: {:reply, GenServer.call(to, :parent), cast}

  def handle_call({:restore, to}, from, cast) do
    MyApp.Span.carry(fn -> :ok end)
    handle_call({:pass, to}, from, cast)
  end

  def handle_cast(:parent, _), do: {:noreply, parent()}

  def parent do
    MyApp.Span.join()
    current()
  end

  @doc "Calls a server and a function in a span: its traceparent, those that they saw, and the token afterwards."
  def own(node) do
    Work.in_span(fn ->
      server = MyApp.Span.carry(fn -> GenServer.call({:js, node}, :parent) end)
      function = MyApp.Span.carry(fn -> :erpc.call(node, :js, :parent, []) end)
      [current(), server, function, :seq_trace.get_token()]
    end)
  end

  @doc "Calls a function on another Elixir node in a span, and returns the traceparents of both sides."
  def across(node) do
    true = Node.connect(node)
    Work.in_span(fn -> [current(), MyApp.Span.carry(fn -> :erpc.call(node, Spans, :parent, []) end)] end)
  end

  def restore(node) do
    MyApp.Span.carry(fn -> :ok end)
    :erpc.call(node, :js, :parent, [])
  end

  @doc "The label that the caller has after its answer."
  def label_after(node, label, ms) do
    :seq_trace.set_token(:label, label)
    GenServer.call({:js, node}, ms)
    :seq_trace.get_token(:label)
  end

  defp current, do: Map.new(:otel_propagator_text_map.inject([]))["traceparent"]
end

# loading a module is a call, which uses the token
for module <- [:seq_trace, :erpc], do: Code.ensure_loaded!(module)
{:ok, _} = GenServer.start(Spans, nil, name: :first)
{:ok, _} = GenServer.start(Spans, nil, name: :second)
IO.puts("ready")
Process.sleep(:infinity)
