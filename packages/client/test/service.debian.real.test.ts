import { readFileSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { afterAll, beforeAll, expect, it } from "vitest";
import { parse } from "yaml";
import { ElixirNodes } from "../../../test/support/elixir-node.ts";
import { describeNetwork, startNetwork } from "../../../test/support/network-namespaces.ts";
import { OwnedProcess } from "../../../test/support/owned-process.ts";

const folder = fileURLToPath(new URL("../../../examples/service/", import.meta.url));
const pubSub = fileURLToPath(new URL("../../../test/groups/elixir/pubsub.exs", import.meta.url));
let nodes: ElixirNodes;
const started: OwnedProcess[] = [];
beforeAll(async () => {
  nodes = await ElixirNodes.start();
});
afterAll(async () => {
  for (const one of started) await one.stop();
  await nodes?.stop();
});

async function program(name: string): Promise<OwnedProcess> {
  const one = await OwnedProcess.start(name, process.execPath, [`${folder}${name}`], {
    SHOP_COOKIE: "biscuit",
    PORT: "0",
    ERL_EPMD_PORT: String(nodes.epmd.port),
  });
  started.push(one);
  return one;
}

it("the service answers, and tells browsers what happens, before and after Elixir restarts", async () => {
  const web = await program("web.mjs");
  const mailer = await program("mailer.mjs");
  await expect.poll(() => mailer.output).toContain("source has no node");
  const startShop = () => nodes.node("shop@127.0.0.1", `${folder}shop.exs`, "biscuit", ["-r", pubSub]);
  let shop = await startShop();
  await expect.poll(() => web.output).toContain("listening on");
  const url = `http://127.0.0.1:${/listening on (\d+)/.exec(web.output)?.[1]}`;
  const order = { item: "book", customer: "Ada" };
  const place = (body: unknown = order) =>
    fetch(`${url}/orders`, { method: "POST", body: JSON.stringify(body) }).then(async (response) => [
      response.status,
      await response.json(),
    ]);
  const events = await fetch(`${url}/events`);
  let seen = "";
  const reading = (async () => {
    for await (const part of events.body as unknown as AsyncIterable<Uint8Array>) seen += Buffer.from(part);
  })();
  expect(await place()).toMatchObject([200, { id: 1, ...order, status: "open" }]);
  expect(await place({ ...order, item: "cup" })).toEqual([409, { error: "sold_out" }]);
  for (const body of [null, { item: "book" }]) expect((await place(body))[0]).toBe(400);
  await expect.poll(() => seen).toContain('event: placed\ndata: {"__struct__":"Shop.Orders"');
  await expect.poll(() => mailer.output).toContain("Dear Ada, your book is on its way.");
  await shop.process.stop();
  await expect.poll(async () => (await place())[0]).toBe(503);
  shop = await startShop();
  await expect.poll(async () => (await place())[0]).toBe(200);
  await expect.poll(() => seen).toContain("event: reload");
  expect(await web.stop()).toMatchObject({ code: 0 });
  await reading;
  expect(web.output).not.toContain("Error");
});

// Without a container engine: two hosts with the names, commands and variables of compose.yaml.
describeNetwork("in containers", () => {
  it("the service finds Elixir by its container name in any start order, and again after the container is replaced", async () => {
    const { services } = parse(readFileSync(`${folder}compose.yaml`, "utf8"));
    const [elixir] = /elixir .*exs/.exec(services.shop.command) as RegExpExecArray;
    const [name] = services.shop.networks.default.aliases;
    const network = await startNetwork({ hosts: 2, names: { [name]: "10.77.0.11" } });
    const [shopHost, webHost] = network.hosts;
    const environment = {
      HOME: fileURLToPath(new URL("../../../.test-cache/home", import.meta.url)),
      LC_ALL: "C.UTF-8",
    };
    const startShop = () => {
      const args = elixir.replace("/isthmus/examples/service/", folder).split(" ").slice(1);
      return shopHost!.start("shop", "elixir", ["-r", pubSub, ...args], environment);
    };
    const [command, file] = services.web.command.split(" ");
    const web = await webHost!.start("web", command, [`${folder}${file}`], services.web.environment);
    let shop = await startShop();
    const source = `fetch("http://127.0.0.1:8080/orders").then(async (it) => console.log(it.status, await it.text()))`;
    const orders = () => webHost!.run(process.execPath, "-e", source);
    await expect.poll(() => web.output).toContain("listening on 8080");
    await expect.poll(orders).toBe("200 []\n");
    await shop.stop();
    expect(await orders()).toContain("503");
    shop = await startShop();
    await expect.poll(orders).toBe("200 []\n");
    expect(await web.stop()).toMatchObject({ code: 0 });
    await network.stop();
  });
});
