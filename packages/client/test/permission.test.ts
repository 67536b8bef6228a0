// Under `node --permission`, an error names the flag that is missing, and does not blame the other side.
import { execFile } from "node:child_process";
import { promisify } from "node:util";
import { expect, it } from "vitest";
import { freePort } from "../../../test/support/epmd.ts";

const urlOf = (name: string): URL => new URL(`../../${name}/dist/index.js`, import.meta.url);

it.each([
  ["epmd", () => `connect("shop@127.0.0.1", options)`],
  ["epmd under a host name", () => `connect("shop@localhost", options)`],
  [
    "a node's port",
    (port: number) =>
      `connect("shop@127.0.0.1", { ...options, resolver: staticResolver({ "shop@127.0.0.1": { host: "127.0.0.1", port: ${port} } }) })`,
  ],
])("a client that may not connect to %s is told of --allow-net", async (_target, connecting) => {
  const port = await freePort();
  const program = `import { connect } from "${urlOf("client")}";
    import { staticResolver } from "${urlOf("epmd-client")}";
    const options = { cookie: "biscuit" };
    await ${connecting(port)}.catch((error) => console.log(error.message));`;
  const args = ["--permission", "--allow-fs-read=*", "--input-type=module", "-e", program];
  const { stdout } = await promisify(execFile)(process.execPath, args, { env: { ERL_EPMD_PORT: `${port}` } });
  expect(stdout).toContain("--allow-net");
  expect(stdout).not.toMatch(/epmd -daemon|node is running/);
});
