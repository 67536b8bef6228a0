// The promise: while a bridge needs the exception for a first try, no other machine gets in with its cookie.
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { command } from "../support/command.ts";
import { describeNetwork, type NetworkHost, startNetwork } from "../support/network-namespaces.ts";

const file = (accepted = ""): string => `clusters:
  shop: { node: in_shop@localhost, cookie: "\${SHOP_COOKIE:-a-known-default}", listen: { port: 9100 }${accepted} }
  billing: { node: in_billing@localhost, cookie: a-good-cookie-of-billing }
routes:
  - { from: shop, to: billing, name: orders, nodes: "billing*" }
`;

/** Prints whether a node can join the shop at an address. */
const VISITOR = `
import { startNode } from ${JSON.stringify(new URL("../../packages/core/dist/index.js", import.meta.url).href)};
const resolver = async () => ({ host: process.argv[1], port: 9100, highVersion: 6, lowVersion: 5 });
const node = await startNode({ name: "visitor@elsewhere", cookie: "a-known-default", listen: false, resolver });
console.log(await node.connect("in_shop@localhost").then(() => "joined", () => "refused"));
await node.close();`;

describeNetwork("a first try", () => {
  it("accepts only its own machine, until its file accepts the risk", async () => {
    const network = await startNetwork({ hosts: 2 });
    const folder = mkdtempSync(join(tmpdir(), "isthmus-first-try-"));
    onTestFinished(async () => {
      await network.stop();
      rmSync(folder, { recursive: true });
    });
    const [own, other] = network.hosts;
    const path = join(folder, "isthmus.yaml");
    const visit = (from: NetworkHost, address = own.address): Promise<string> =>
      from.run(process.execPath, "--input-type=module", "-e", VISITOR, address);

    writeFileSync(path, `${file()}watch_config: true\n`, { mode: 0o600 });
    const bridge = await own.start("bridge", process.execPath, [command, "run", path]);
    await expect.poll(() => visit(own, "127.0.0.1")).toContain("joined");
    expect(await visit(own)).toContain("joined");
    expect(await visit(other)).toContain("refused");
    expect(await visit(other, own.address6)).toContain("refused");
    await expect.poll(() => bridge.output).toContain("other machine refused");

    writeFileSync(path, `${file(", accept_warnings: default_cookie")}watch_config: true\n`);
    await expect.poll(() => visit(other)).toContain("joined");
  });
});
