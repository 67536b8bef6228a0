// The boundary through the YAML file and the command, with real nodes.
import { execFile } from "node:child_process";
import { readFileSync } from "node:fs";
import { promisify } from "node:util";
import { afterEach, beforeEach, describe, expect, it } from "vitest";
import type { Beam } from "../support/beam.ts";
import { BridgeCommands, command } from "../support/bridge-command.ts";
import { freePort } from "../support/epmd.ts";
import { Clusters } from "../support/group-clusters.ts";
import { availableRows } from "../support/peers.ts";

const BRIDGE = "'bridge@127.0.0.1'";
const ORDERS = `{orders, ${BRIDGE}}`;
const struct = (name: string) => `#{'__struct__' => 'Elixir.${name}'}`;
const ENTRIES = `routes:
  - { from: shop, to: billing, name: orders, nodes: "billing*", structs: [Billing.Order] }
  - { from: shop, to: billing, function: "isthmus_exported:echo/1", nodes: "billing*" }
  - { from: shop, to: billing, function: "erlang:raise/3", nodes: "billing*", structs: [Billing.Error] }
groups:
  - { from: shop, to: billing, phoenix_pubsub: App.PubSub, topics: ["orders:*"] }
  - { from: shop, to: billing, groups: team }
admin: { listen: { port: 0 } }
`;

let clusters: Clusters;
let commands: BridgeCommands;
beforeEach(() => {
  clusters = new Clusters();
  commands = new BridgeCommands();
});
afterEach(async () => {
  await commands.stop();
  await clusters.stop();
});

async function cluster(id: string, beam: Beam, more = ""): Promise<string> {
  const epmd = await clusters.epmdPort(id);
  return `  ${id}: { ${more}node: bridge@127.0.0.1, cookie: cookie_of_${id}, listen: { host: 127.0.0.1 }, epmd: { port: ${epmd} }, discovery: { hosts: [${beam.node}] } }\n`;
}

const SETUPS = {
  async "one bridge"(shop: Beam, billing: Beam, more = "") {
    const text = `clusters:\n${await cluster("shop", shop)}${await cluster("billing", billing)}`;
    return [await commands.run("isthmus.yaml", text + ENTRIES + more)];
  },
  "a pool": (shop: Beam, billing: Beam) => SETUPS["one bridge"](shop, billing, "pool: {}\n"),
  async "two sites"(shop: Beam, billing: Beam) {
    const [port, secret] = [await freePort(), "a-secret-that-both-sites-have"];
    const both = `clusters:\n${await cluster("shop", shop, "site: north, ")}${await cluster("billing", billing, "site: south, ")}${ENTRIES}`;
    const sites = `sites: { north: { secret: ${secret} }, south: { secret: ${secret}, connect: "ws://127.0.0.1:${port}/trunk" } }`;
    return [
      await commands.run(
        "south.yaml",
        `${both}trunk: { site: south, listen: { host: 127.0.0.1, port: ${port} }, ${sites} }`,
      ),
      await commands.run("north.yaml", `${both}trunk: { site: north, ${sites} }`),
    ];
  },
};

describe.each(
  availableRows([
    ["one bridge", 25],
    ["a pool", 29],
    ["two sites", 25],
    ["two sites", 29],
  ]),
)("with %s, on OTP %d", (setup, otp) => {
  it("calls, casts, functions, members and broadcasts cross, and nothing else does", async () => {
    const [shop, billing] = await Promise.all([clusters.beam("shop", otp), clusters.beam("billing", otp)]);
    await billing.eval(
      "isthmus_probe:orders(orders), isthmus_probe:collect(sink), isthmus_pubsub:start([sink]), pg:start(pg), pg:join(team, whereis(orders))",
    );
    await shop.eval("isthmus_pubsub:start([]), pg:start(pg)");
    const bridges = await SETUPS[setup](shop, billing);
    for (const bridge of bridges) await bridge.ready();
    await expect
      .poll(() => shop.eval("{length(isthmus_pubsub:others()), length(pg:get_members(team))}"))
      .toBe("{1,1}");

    await shop.eval(`Order = ${struct("Billing.Order")}, Forged = ${struct("File.Stream")}`);
    for (const call of [
      `Order = gen_server:call(${ORDERS}, {echo, Order})`,
      "3 = gen_server:call(hd(pg:get_members(team)), {add, 1, 2})",
      `{[{_, 3}], []} = gen_server:multi_call([${BRIDGE}], orders, {add, 1, 2}, 30000)`,
      `{[{_, 3}], []} = gen_server:multi_call([${BRIDGE}], orders, {add, 1, 2})`,
      `{reply, 3} = gen_server:receive_response(gen_server:send_request(${ORDERS}, {add, 1, 2}), 30000)`,
      `1 = erpc:call(${BRIDGE}, isthmus_exported, echo, [1])`,
      `1 = rpc:block_call(${BRIDGE}, isthmus_exported, echo, [1])`,
      `{rex, ${BRIDGE}} ! {self(), {call, isthmus_exported, echo, [1], user}}, receive {rex, 1} -> ok end`,
    ])
      await shop.eval(call);
    expect(bridges.map(({ output }) => output).join()).not.toContain("signal denied");

    const why = (code: string) => shop.eval(`(fun({'EXIT', {Why, _}}) -> Why end)(catch ${code})`);
    expect(await why(`gen_server:call(${ORDERS}, {echo, Forged})`)).toBe("noproc");
    expect(await why(`gen_server:call(${ORDERS}, {echo, fun os:cmd/1})`)).toBe("noproc");
    expect(await why(`gen_server:call(gen_server:call(${ORDERS}, spawn_worker), hello)`)).toBe("noproc");
    expect(await why(`erpc:call(${BRIDGE}, isthmus_exported, echo, [Order])`)).toContain("undef");
    await shop.eval(`${ORDERS} ! hello, gen_server:cast(${ORDERS}, {note, cast}),
      [isthmus_pubsub:broadcast(<<"orders:1">>, One) || One <- [Forged, done]]`);
    await expect.poll(() => billing.eval("isthmus_probe:collected(sink)")).toBe("[done]");
    expect(await shop.eval(`{gen_server:call(${ORDERS}, notes), gen_server:call(${ORDERS}, infos)}`)).toBe(
      "{[cast],[]}",
    );
    expect(bridges[0]!.output).toContain("Send ids and plain values instead of File.Stream");
    // The admin server caches its status for a moment.
    await expect
      .poll(async () => (await bridges[0]!.get("/status")).text)
      .toContain("operations: [call, cast, info]");

    await shop.eval(`Stack = [{m, f, [secret], [{line, 7}]}],
      Error = fun(Name, Text) -> #{'__struct__' => Name, '__exception__' => true, message => Text} end,
      [{badrpc, {'EXIT', Built}} = rpc:Way(${BRIDGE}, erlang, raise, [Class, Reason, Stack]) || Way <- [call, block_call],
        {Class, Reason, Built} <- [
          {throw, secret, {nocatch, []}},
          {error, {badmatch, secret}, {badmatch, []}},
          {exit, {{function_clause, Stack}, {gen_server, call, []}}, {function_clause, []}},
          {exit, {shutdown, closed}, {shutdown, closed}},
          {error, Error('Elixir.Decimal', <<"secret">>), {Error('Elixir.RuntimeError', <<"Decimal">>), []}},
          {error, Error('Elixir.Billing.Error', <<"why">>), {Error('Elixir.Billing.Error', <<"why">>), []}}]]`);
    await expect.poll(() => bridges[0]!.output).toContain("error badmatch at m:f/1, line 7");
    expect(bridges[1]?.output ?? "").not.toContain("function failed");
    // A cast must not return its failure to a caller that asks for a monitor.
    const watched =
      await shop.eval(`Cast = spawn_request(${BRIDGE}, erpc, execute_cast, [erlang, raise, [exit, secret, []]], [monitor]),
      receive {spawn_reply, Cast, _, _} -> receive {'DOWN', Cast, _, _, Seen} -> Seen after 300 -> nothing end end`);
    expect(watched).not.toContain("secret");
  });
});

describe("isthmus check", () => {
  const readme = /```yaml\n([\s\S]*?)```/.exec(
    readFileSync(new URL("../../README.md", import.meta.url), "utf8"),
  )![1]!;
  async function check(text: string, ...args: string[]): Promise<string> {
    const env = {
      ...process.env,
      SHOP_COOKIE: "the-cookie-of-shop",
      BILLING_COOKIE: "the-cookie-of-billing",
    };
    const run = promisify(execFile)(
      process.execPath,
      [command, "check", commands.writeAsGiven("file.yaml", text), ...args],
      { env },
    );
    const { stdout, stderr, code = 0 } = await run.catch((error) => error);
    return `${code} ${stdout}${stderr}`.replace(/\s+/g, " ");
  }

  it("accepts the README's file, and explains which line would allow a plain message", async () => {
    expect(await check(readme, "--strict")).toMatch(/^0 /);
    expect(await check(readme, "--explain", "shop -> billing call Billing.Api.charge/1")).toMatch(
      /^0 .*allowed/,
    );

    const file = `${readme}  - { from: shop, to: billing, name: MyApp.Orders, nodes: "billing*" }\n`;
    const question = ["--explain", "shop -> billing info MyApp.Orders"];
    const line = /add to routes\[1\]: (.*?\])/.exec(await check(file, ...question))![1];
    expect(await check(file, ...question)).toMatch(/^1 .*denied/);
    expect(await check(file.replace("name: MyApp.Orders", `$&, ${line}`), ...question)).toMatch(
      /^0 .*allowed/,
    );
  });

  it.each([
    ["groups: [{ from: shop, to: billing, phoenix_pubsub: App.PubSub }]", "Add the topics"],
    [
      "groups: [{ from: shop, to: billing, phoenix_pubsub: App.PubSub, topics: [], presence: true }]",
      "add structs: [Phoenix.Tracker.State]",
    ],
    ['  - { from: shop, to: billing, name: "MyApp.Api.*", nodes: "billing*" }', "(name_pattern)"],
    [
      '  - { from: shop, to: billing, name: other, nodes: "billing*", structs: ["A.*", "!A.B"] }',
      "no negation",
    ],
    [
      '  - { from: shop, to: billing, name: other, nodes: "billing*", structs: "*" }',
      "accept_warnings: all_structs",
    ],
  ])("objects to %s", async (line, advice) => {
    const output = await check(readme + line, "--strict");
    expect(output).toContain(advice);
    expect(output).not.toMatch(/^0/);
  });
});
