import { setTimeout as sleep } from "node:timers/promises";
import { expect, it, onTestFinished } from "vitest";
import { BridgeCommands, command } from "../support/bridge-command.ts";
import { describeNetwork, startNetwork } from "../support/network-namespaces.ts";

const SOON = { timeout: 60_000, interval: 100 };
const ERL_FLAGS = "-name shop@web.test -setcookie cookie_of_shop -noinput -kernel net_ticktime 600".split(
  " ",
);
const AWAIT_BRIDGE = `(fun Wait() ->
  case nodes(hidden) of [] -> timer:sleep(50), Wait(); _ -> io:format("found~n") end end)()`;
/** The tick time outlasts the test, so only the lookup can end the old connection. */
const FILE = `clusters:
  shop: { node: in_shop@h1.test, cookie: cookie_of_shop, tick_time: 600, discovery: { hosts: [shop@web.test] } }
  billing: { node: in_billing@h1.test, cookie: cookie_of_billing }
routes: [{ from: billing, to: shop, name: orders, nodes: "shop*" }]
`;

describeNetwork("a machine that falls silent", () => {
  it("keeps its connection until its name leads to another machine", async () => {
    const network = await startNetwork({ hosts: 3, names: { "web.test": "10.77.0.12" } });
    const commands = new BridgeCommands();
    onTestFinished(() => network.stop().then(() => commands.stop()));
    const [gateway, old, next] = network.hosts;

    const [oldNode, nextNode] = await Promise.all(
      [old, next].map((host) => host.start("shop", "erl", [...ERL_FLAGS, "-eval", AWAIT_BRIDGE])),
    );
    // Each program on a host has a mount namespace of its own, so only the bridge sees this file.
    const resolveTo = ({ address }) =>
      commands.write("hosts", `${gateway.address} h1.test\n${address} web.test\n`);
    const withHosts = [
      "-c",
      'umount /etc/hosts && mount --bind "$0" /etc/hosts && exec "$@"',
      resolveTo(old),
    ];
    const run = [process.execPath, command, "run", commands.write("isthmus.yaml", FILE)];
    const bridge = await gateway.start("bridge", "sh", [...withHosts, ...run]);
    await expect.poll(() => oldNode.output, SOON).toContain("found");

    await old.unplug();
    await expect.poll(() => bridge.output, SOON).toContain("node silent");
    await sleep(2500);
    expect(bridge.output).not.toContain("node disconnected");

    resolveTo(next);
    await expect.poll(() => nextNode.output, SOON).toContain("found");
    expect(bridge.output).toContain("web.test now has another address");
  });
});
