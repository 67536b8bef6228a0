// Runs the examples of docs/guides/streams.md through a bridge, with a browser behind nginx, and with
// stand-ins for Ecto and Phoenix.PubSub.
import { once } from "node:events";
import { createServer, type Server } from "node:http";
import type { AddressInfo } from "node:net";
import { fileURLToPath } from "node:url";
import type { Browser, Page } from "playwright-core";
import { afterAll, beforeAll, describe, expect, it, onTestFinished, vi } from "vitest";
import type { Client } from "../../packages/client/src/index.ts";
import { launchBrowser } from "../console/screens.ts";
import type { Beam } from "../support/beam.ts";
import { elixir } from "../support/elixir-beam.ts";
import { blockWith, PAGE, StreamsGuide } from "./streams-guide.ts";

const APPLICATION = fileURLToPath(new URL("elixir/streams.exs", import.meta.url));
const FUNCTIONS = ["tokens/1", "invoices/1", "rebuild_index/0", "balance/1"].map(
  (name) => `Billing.Api.${name}`,
);
const READY = `children = [{Registry, keys: :duplicate, name: Billing.PubSub}, {Isthmus.Drain, ready: Billing.Ready, timeout: 500}]
  {:ok, app} = Supervisor.start_link(children, strategy: :one_for_one, name: Billing.App)
  Process.unlink(app)`;

let guide: StreamsGuide;
let shop: Beam;
let billing: Beam;

async function startBilling(name: string): Promise<Beam> {
  const node = await guide.node(name);
  expect(await elixir(node, `Journal.start(); ${READY}`)).toBe("true");
  return node;
}

const count = async (event: string): Promise<number> =>
  Number(await elixir(billing, `Journal.count(${event})`));

beforeAll(async () => {
  guide = await StreamsGuide.start();
  await guide.compile(APPLICATION);
  [shop, billing] = await Promise.all([guide.node("shop1"), startBilling("billing1")]);
  await guide.bridge([...FUNCTIONS, "billing_api:numbers/1"]);
  expect(await elixir(shop, "Isthmus.Pool.await({:module, Billing.Api})")).toBe(":ok");
});
afterAll(() => guide?.stop());

describe("tokens in a browser", () => {
  let client: Client;
  let server: Server;
  let browser: Browser;
  let address: string;

  beforeAll(async () => {
    const handlers = await guide.handlers();
    client = await guide.connect();
    server = createServer((request, response) => {
      const { pathname, searchParams } = new URL(request.url!, "http://localhost");
      const prompt = searchParams.get("prompt");
      const page = '<pre id="answer"></pre><pre id="balance"></pre>';
      if (pathname === "/balance") void handlers.balance(client, searchParams.get("user") ?? "ada", response);
      else if (prompt === null) response.writeHead(200, { "content-type": "text/html" }).end(page);
      else if (prompt === "stub") void handlers.stubbed(response);
      else void handlers.tokens(client, prompt, response);
    });
    await once(server.listen(0, "127.0.0.1"), "listening");
    address = await guide.nginx((server.address() as AddressInfo).port);
    browser = await launchBrowser();
  });
  afterAll(async () => {
    await browser?.close();
    server?.close();
    await client?.close();
  });

  async function ask(prompt: string): Promise<Page> {
    const page = await browser.newPage();
    onTestFinished(() => page.close());
    await page.goto(address);
    await page.addScriptTag({
      content: `const prompt = ${JSON.stringify(prompt)};\n${blockWith("/tokens?")}`,
    });
    return page;
  }

  async function answerTo(prompt: string): Promise<string | null> {
    const page = await ask(prompt);
    await page.waitForFunction("events.readyState === EventSource.CLOSED");
    return page.textContent("#answer");
  }

  function watchErrors() {
    const logged = vi.spyOn(console, "error").mockImplementation(() => {});
    onTestFinished(() => logged.mockRestore());
    return logged;
  }

  it("arrive whole, and the page does not ask again", async () => {
    expect(await answerTo("Zoë & Ada")).toBe("Hello,\n\nZoë & Ada");
  });

  it("stop when the tab closes, which is no error", async () => {
    const logged = watchErrors();
    const page = await ask("forever");
    await expect.poll(() => page.textContent("#answer")).toContain("more more ");
    expect(await count(":model_closed")).toBe(0);

    await page.close();
    await expect.poll(() => count(":model_closed")).toBe(1);
    expect(logged).not.toHaveBeenCalled();
  });

  it.each([
    ["a crash", "crash", "So far [failed]", "RuntimeError"],
    ["a refusal", "x".repeat(2001), " [failed]", "The prompt is too long."],
    ["the stub's failure", "stub", "Hello [failed]", "billing has stopped"],
  ])("end visibly after %s", async (_, prompt, answer, message) => {
    const logged = watchErrors();
    expect(await answerTo(prompt)).toBe(answer);
    expect(logged.mock.calls.map(([error]) => error.message)).toEqual([expect.stringContaining(message)]);
  });

  it("a refused subscription gets its status, and is not logged", async () => {
    const logged = watchErrors();
    expect((await fetch(`${address}/balance?user=eve`)).status).toBe(403);
    expect(logged).not.toHaveBeenCalled();
  });

  it("a subscription over two hops survives a deployment, which is no failure", async () => {
    const logged = watchErrors();
    const page = await browser.newPage();
    onTestFinished(() => page.close());
    await page.goto(address);
    await page.addScriptTag({ content: blockWith("watchBalance") });
    const pay = async (cents: number): Promise<void> => {
      await elixir(billing, `Billing.Accounts.set_balance(7, ${cents})`);
      await expect.poll(() => page.textContent("#balance")).toBe(`${cents}`);
    };
    await pay(100);
    await pay(200);

    const old = billing;
    billing = await startBilling("billing3");
    await expect.poll(() => billing.eval("length(nodes(hidden))")).toBe("1");
    await elixir(old, "Supervisor.stop(Billing.App)");
    await pay(300);
    expect(logged.mock.calls.map(([error]) => error.message)).toEqual([
      expect.stringContaining("unavailable"),
    ]);
    expect(await guide.failures()).toBe(0);
    await old.stop();
  });
});

it("a listed exception is raised in the shop", async () => {
  const read = 'Enum.to_list(Isthmus.Pool.stream(Billing.Api, :tokens, [String.duplicate("x", 2001)]))';
  expect(await elixir(shop, read)).toBe('{:error, %Billing.Refused{message: "The prompt is too long."}}');
});

describe("the job", () => {
  /** Runs the guide's reader, and returns its result and the progress that it has reported. */
  async function runJob(partMs: number, before: string): Promise<string> {
    await elixir(billing, `:persistent_term.put(:part_ms, ${partMs})`);
    return elixir(
      shop,
      `Task.async(fn ->
        page = self()
        ${before}
        result = ${blockWith("Enum.reduce_while")}
        {:messages, messages} = Process.info(page, :messages)
        {result, length(messages), List.last(messages)}
      end) |> Task.await(:infinity)`,
    );
  }

  it("is cancelled by halting, and cleans up", async () => {
    expect(await runJob(300, "send(self(), :cancel)")).toBe("{:cancelled, 1, {:progress, 1}}");
    await expect.poll(() => count(":draft_closed")).toBe(1);
    expect(await count(":published")).toBe(0);
  });

  it("otherwise reports each step, and finishes", async () => {
    expect(await runJob(0, "")).toBe("{:done, 100, {:progress, 100}}");
    expect(await count(":published")).toBe(1);
  });

  it("can be read with the bridge's node name", async () => {
    const [read] = /Isthmus\.Stream\.read\(.*?\)/.exec(PAGE)!;
    expect(await elixir(shop, `bridge_node = :"bridge_shop@127.0.0.1"; Enum.sum(${read})`)).toBe("5050");
  });
});

it("a test needs no bridge in Elixir", async () => {
  expect(await elixir(billing, 'Enum.take(Billing.Api.tokens("Hi"), 2)')).toBe('["Hello,", "\\n\\n"]');
  expect(await elixir(shop, 'Enum.take(BillingStub.tokens("Hi"), 1)')).toBe('["Hello"]');
  expect(await elixir(shop, 'Enum.to_list(BillingStub.tokens("Hi"))')).toMatch(
    /^\{:error,\s+%Isthmus.Pool.Error\{.*:noconnection/s,
  );
});

it("Erlang offers and reads a stream", async () => {
  expect(await shop.eval("shop:sum(1000)")).toBe("{ok,500500}");
});

it("the export continues on the next node, and writes each row once", async () => {
  await elixir(
    shop,
    `{:ok, _} = Agent.start(fn -> [] end, name: Written)
    write = fn %{id: id} ->
      Agent.update(Written, &[id | &1])
      if id == 1000, do: receive(do: (:continue -> :ok))
    end
    Process.register(spawn(fn -> :persistent_term.put(:export, Shop.Export.run(write)) end), Export)`,
  );
  await expect.poll(() => elixir(shop, "Agent.get(Written, &List.first/1)")).toBe("1000");

  const old = billing;
  billing = await startBilling("billing2");
  await old.eval("init:stop()");
  await old.exited;
  await expect.poll(() => billing.eval("length(nodes(hidden))")).toBe("1");
  await elixir(shop, "send(Export, :continue)");

  await expect.poll(() => elixir(shop, ":persistent_term.get(:export, :running)")).toBe(":ok");
  expect(await elixir(shop, "Agent.get(Written, &(Enum.reverse(&1) == Enum.to_list(1..20_000)))")).toBe(
    "true",
  );
  expect(await count(":continued")).toBe(1);
});
