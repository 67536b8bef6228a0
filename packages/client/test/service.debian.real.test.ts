import { readFileSync } from "node:fs";
import { expect, it, onTestFinished } from "vitest";
import { parse } from "yaml";
import { EXAMPLE, exampleEnvironment } from "../../../test/clients/example-setup.ts";
import { startEpmd } from "../../../test/support/epmd.ts";
import { describeNetwork, startNetwork } from "../../../test/support/network-namespaces.ts";
import { OwnedProcess } from "../../../test/support/owned-process.ts";

const environment = { ...exampleEnvironment(), DRAIN_SECONDS: "2" };
const STARTING = { timeout: 120_000 };

it("one command starts a service that outlives its bridges and its Elixir node", {
  timeout: 300_000,
}, async () => {
  const epmd = await startEpmd();
  onTestFinished(() => epmd.stop());
  const tiers = await OwnedProcess.start("service", process.execPath, [`${EXAMPLE}start.mjs`], {
    ...environment,
    ERL_FLAGS: `${environment.ERL_FLAGS} -start_epmd false`,
    ERL_EPMD_PORT: String(epmd.port),
    PORT: "0",
    ADMIN_PORTS: "0,0",
  });
  const stopAll = () => {
    tiers.signal("SIGTERM");
    return tiers.exited;
  };
  onTestFinished(async () => void (await stopAll()));
  const numberAfter = (text: string): number => Number.parseInt(tiers.output.split(text).at(-1)!, 10);
  const stop = async (name: string): Promise<void> => {
    process.kill(numberAfter(`${name} | started with pid `), "SIGTERM");
    await expect.poll(() => tiers.output).toContain(`${name} | ended with 0`);
  };

  await expect.poll(() => tiers.output, STARTING).toContain("web | listening on");
  await expect.poll(() => tiers.output).toContain("mailer | ready");
  await expect.poll(() => tiers.output, STARTING).toContain("shop | ready");
  const url = `http://127.0.0.1:${numberAfter("web | listening on ")}`;
  const health = async (): Promise<number> => (await fetch(`${url}/health`)).status;
  const place = async (query: string) => {
    const response = await fetch(`${url}/orders?${query}`, { method: "POST" });
    return [response.status, await response.json()];
  };

  await expect.poll(async () => (await fetch(`${url}/quote?item=book`)).status).toBe(200);
  // The id and the deadline cross both hops. By itself, the shop would wait for a minute.
  const id = (await fetch(`${url}/quote?item=pen`)).headers.get("x-request-id");
  const quoting = new RegExp(`pricing \\| .*request ${id}: quoting "pen" with (\\d{1,4}|10000) ms left`);
  await expect.poll(() => tiers.output).toMatch(quoting);

  const history = await fetch(`${url}/history?item=pen&days=3`, { headers: { "last-event-id": "1" } });
  const lines = (await history.text()).match(/^(event|id): .*/gm);
  expect(lines).toEqual(["event: day", "id: 2", "event: day", "id: 3", "event: done"]);
  for (const query of ["days=3", "item=pen", "item=pen&days=1.5", "item=pen&days=10001"])
    expect((await fetch(`${url}/history?${query}`)).status).toBe(400);

  const events = await fetch(`${url}/events?customer=Ada`);
  let seen = "";
  const reading = (async () => {
    for await (const part of events.body as unknown as AsyncIterable<Uint8Array>) seen += Buffer.from(part);
  })();

  expect(await place("customer=Bob&item=pen")).toMatchObject([200, { id: 1 }]);
  expect(await place("customer=Ada&item=book")).toMatchObject([200, { id: 2, item: "book", status: "open" }]);
  expect(await place("customer=Ada&item=cup")).toEqual([409, { error: "sold_out" }]);
  for (const query of ["item=book", `item=book&customer=${"a".repeat(101)}`])
    expect((await place(query))[0]).toBe(400);
  await expect.poll(() => seen).toMatch(/event: placed\ndata: .*"item":"book"/);
  expect(seen).not.toContain("Bob");
  await expect.poll(() => tiers.output).toContain("Dear Ada, your book is on its way.");

  await stop("bridge a");
  await expect.poll(health).toBe(200);
  expect(await place("customer=Ada&item=pen")).toMatchObject([200, { id: 3 }]);
  await expect.poll(() => seen).toMatch(/event: orders\ndata: .*"item":"book"/);

  const price = await fetch(`${url}/price?item=pen`);
  // The headers are sent before the stream has reached pricing.
  const [firstEvent, allEvents] = price.body.tee();
  await firstEvent.getReader().read();
  await stop("pricing");
  const prices = await new Response(allEvents).text();
  expect(prices).toMatch(/^event: price\n.*event: interrupted\ndata: null\n\n$/s);
  await expect.poll(async () => (await fetch(`${url}/quote?item=pen`)).status, STARTING).toBe(200);

  await stop("shop");
  seen = "";
  expect((await place("customer=Ada&item=pen"))[0]).toBe(503);
  // A browser would not try again after any other status.
  const early = await fetch(`${url}/events?customer=Bob`);
  expect(early.status).toBe(200);
  await early.body!.cancel();
  await expect.poll(() => seen, STARTING).toContain("event: orders\ndata: []");
  await expect.poll(() => place("customer=Ada&item=pen")).toMatchObject([200, { id: 1 }]);
  expect(tiers.output).not.toContain("signal denied");

  expect(await stopAll()).toMatchObject({ code: 0 });
  await reading;
  expect(tiers.output.match(/^web \| ended.*/gm)).toEqual(["web | ended with 0"]);
});

const COOKIES = {
  SHOP_COOKIE: "the-cookie-of-the-shop",
  PRICING_COOKIE: "the-cookie-of-pricing",
  WEB_COOKIE: "the-cookie-of-the-web",
};

/** The services of compose.yaml, with the cookies that Compose would take from the shell. */
function composedServices() {
  const text = readFileSync(`${EXAMPLE}compose.yaml`, "utf8").replace(
    /\$\{(\w+):\?.*?\}|\$(\w+)/g,
    (_, required, plain) => COOKIES[(required ?? plain) as keyof typeof COOKIES],
  );
  return parse(text, { merge: true }).services;
}

it.each(["web", "mailer", "pricing"])(
  "in compose.yaml, %s has neither the shop's cookie nor its network",
  (name) => {
    const { shop, [name]: program } = composedServices();
    expect(shop.command).toContain(COOKIES.SHOP_COOKIE);
    expect(JSON.stringify(program)).not.toContain(COOKIES.SHOP_COOKIE);
    expect(Object.keys(program.networks).filter((network) => network in shop.networks)).toEqual([]);
  },
);

// Without a container engine: one host for each service, with the names, commands and variables of
// compose.yaml.
describeNetwork("in containers", () => {
  it("the tiers find each other by name, also after the shop is replaced", { timeout: 300_000 }, async () => {
    const services = composedServices();
    const order = ["shop", "pricing", "bridge_a", "bridge_b", "web"];
    const names = order
      .slice(0, -1)
      .map((name, i) => [Object.values(services[name].networks)[0].aliases[0], `10.77.0.${11 + i}`]);
    const network = await startNetwork({ hosts: order.length, names: Object.fromEntries(names) });
    onTestFinished(() => network.stop());
    const hostOf = (name: string) => network.hosts[order.indexOf(name)]!;
    await network.partition([hostOf("shop")], [hostOf("web"), hostOf("pricing")]);
    const start = (name: string) => {
      const [command] = /(elixir|node) [^"]*/.exec(services[name].command)!;
      const variables = { ...environment, ...services[name].environment };
      return hostOf(name).start(name, "env", ["-C", EXAMPLE, ...command.split(" ")], variables);
    };
    const request = `fetch("http://127.0.0.1:8080/orders?customer=Ada&item=pen", { method: "POST" })`;
    const place = () =>
      hostOf("web").run(process.execPath, "-e", `${request}.then(({ status }) => console.log(status))`);

    const web = await start("web");
    await start("bridge_a");
    await start("bridge_b");
    await start("pricing");
    const shop = await start("shop");
    await expect.poll(() => web.output, STARTING).toContain("listening on 8080");
    await expect.poll(place, STARTING).toBe("200\n");

    await shop.stop();
    expect(await place()).toBe("503\n");
    await start("shop");
    await expect.poll(place, STARTING).toBe("200\n");
    expect(await web.stop()).toMatchObject({ code: 0 });
  });
});
