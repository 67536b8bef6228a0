// The promise: a host with several addresses is reached if one of them works. A timeout for each address that
// suits one of these rows fails another, so each condition is tested alone.
import { fileURLToPath } from "node:url";
import { expect, it, onTestFinished } from "vitest";
import { describeNetwork, startNetwork } from "../support/network-namespaces.ts";

const PROGRAM = fileURLToPath(new URL("dialing.mjs", import.meta.url));
const ALIVE = "10.77.0.11";
/** These addresses drop every packet. */
const DEAD = ["10.78.0.1", "10.78.0.2", "10.78.0.3", "fd78::1", "fd78::2", "fd78::3"];
/** The host has no route to this one, as a machine without IPv6 has none to an AAAA record. */
const UNROUTED = "2001:db8::1";

describeNetwork("a host with several addresses", () => {
  it.each([
    ["a dead first address", [DEAD[0], ALIVE], { setupTimeoutMs: 1490 }],
    ["a dead last address", [ALIVE, DEAD[3]], {}],
    ["several dead addresses of each family", [...DEAD, ALIVE], {}],
    ["a lost SYN", [ALIVE, UNROUTED], { losesSyn: true }],
    ["a round trip of 900 ms", [ALIVE, UNROUTED], { delayMs: 900 }],
    ["a lease of 3 s and a dead first address", [DEAD[0], ALIVE], { leaseMs: 3000 }],
  ])("is reached with %s", async (_, addresses, condition) => {
    const names = Object.fromEntries(addresses.map((address, i) => [`a${i}.test many.test`, address]));
    const network = await startNetwork({ hosts: 1, names });
    onTestFinished(() => network.stop());
    const [host] = network.hosts;

    // Without an IPv6 address of its own, the host dials IPv4 first.
    await host.run("ip", "-6", "address", "flush", "dev", "eth0");
    for (const address of DEAD) await host.run("ip", "address", "add", address, "dev", "lo");
    const dropped = ["ip daddr 10.78.0.0/24", "ip6 daddr fd78::/64"];
    if (condition.losesSyn) dropped.push(`ip daddr ${ALIVE} tcp flags == syn numgen inc mod 2 == 0`);
    const rules = dropped.map((packets) => `add rule inet line loss ${packets} drop`);
    const chain = "add chain inet line loss { type filter hook input priority 0; }";
    await host.run("nft", ["add table inet line", chain, ...rules].join("; "));

    expect(await host.run(process.execPath, PROGRAM, JSON.stringify(condition))).toBe("connected");
  });
});
