import { fileURLToPath } from "node:url";
import { expect, it, onTestFinished } from "vitest";
import { describeNetwork, startNetwork } from "../support/network-namespaces.ts";

describeNetwork("a host whose first address is dead", () => {
  it("still serves leases, epmd and nodes that have short timeouts", async () => {
    const names = { "dead.test two.test": "10.77.0.12", "alive.test two.test": "10.77.0.11" };
    const network = await startNetwork({ hosts: 2, names });
    onTestFinished(() => network.stop());
    const [alive, dead] = network.hosts;
    await network.partition([alive], [dead]);
    // Without a fixed neighbor, a failed ARP lookup would end some attempts early.
    await alive.run("ip", "neigh", "replace", dead.address, "lladdr", "02:00:00:00:00:99", "dev", "eth0");

    const path = fileURLToPath(new URL("dead-address.mjs", import.meta.url));
    const program = await alive.start("dead-address", process.execPath, [path]);
    await expect
      .poll(() => program.output.split("\n"))
      .toEqual(expect.arrayContaining(["consul", "kubernetes", "node up"]));
  });
});
