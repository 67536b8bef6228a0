// Wine has no junctions and npm cannot install under it, so Linux installs the dependencies and unpacks the
// packages. Everything else that a Windows user runs is run by a Node.js for Windows.
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from "vitest";
import { readManifest } from "../../scripts/lib/manifest.mjs";
import { startBeam } from "../support/beam.ts";
import { startEpmd } from "../support/epmd.ts";
import { OwnedProcess } from "../support/owned-process.ts";
import { root } from "../support/pages.ts";
import { linux, Wine, windowsPath } from "./wine.ts";

const SLOW = { timeout: 600_000 };
const wine = new Wine();
const clone = join(wine.folder, "a clone");
const app = join(wine.folder, "an app");
const ISTHMUS = "node node_modules\\isthmus\\bin\\isthmus.js";
/** With an address, the pages in the packages are rewritten too. */
const PUBLISHED = { ISTHMUS_REPOSITORY: "example/isthmus", npm_config_update_notifier: "false" };
/** What `npm run pack` does once pnpm has installed the dependencies. */
const PACK = `import { resolve } from "node:path";
import { packAll } from "./scripts/lib/pack.ts";
import { writeChart, writeMixPackage } from "./scripts/lib/write-sources.ts";
await packAll(resolve("packed"));
writeChart(resolve("packed/chart"));
writeMixPackage(resolve("packed/hex"));
`;

/** Moves what was built into a folder of its own, where the tarballs are unpacked. */
function keepAs(system: string): Promise<string> {
  const script = `mkdir ../${system} && mv package packed ../${system} && rm -r packages/*/dist && cd ../${system}
    for file in packed/*.tgz packed/alone/*.tgz; do
      mkdir "\${file%.tgz}" && tar -xzf "$file" -C "\${file%.tgz}" --strip-components=1 && rm "$file"
    done`;
  return linux(clone, script);
}

beforeAll(async () => {
  await wine.install();
  const { esbuild, typescript } = readManifest(root).devDependencies;
  const compilers = `@esbuild/win32-x64@${esbuild} @typescript/typescript-win32-x64@${typescript}`;
  mkdirSync(clone);
  writeFileSync(join(clone, "pack.mjs"), PACK);
  await linux(
    clone,
    `git -C '${root}' ls-files -z --cached --others --exclude-standard | tar -C '${root}' --null -T - -c | tar -x
    npm install --force --no-save --ignore-scripts --prefer-offline --no-audit --no-fund ${compilers}
    npm run prepare && node pack.mjs`,
    PUBLISHED,
  );
  await keepAs("linux");
  const built = await wine.run(clone, "call npm run prepare && node pack.mjs", PUBLISHED);
  expect(built.status, built.output).toBe(0);
  await keepAs("windows");
  await linux(
    wine.folder,
    `mkdir -p '${app}/node_modules/@isthmus'
    cp -R windows/packed/alone/isthmus '${app}/node_modules/isthmus'
    cp -R windows/packed/alone/isthmus-client '${app}/node_modules/@isthmus/client'
    cp -R '${clone}'/node_modules/{valibot,dns-packet,@leichtgewicht} '${app}/node_modules'`,
  );
}, 2_400_000);
afterAll(() => wine.remove());

describe("the repository's scripts", SLOW, () => {
  it("build the same packages as on Linux, byte for byte", async () => {
    expect(readFileSync(join(wine.folder, "windows/package/THIRD-PARTY-LICENSES"), "utf8")).toMatch(
      /^yaml \d/m,
    );
    await linux(wine.folder, "diff --recursive --brief linux windows");
  });

  it.each(["npm test", "npm run program"])("%s says to use WSL", async (command) => {
    const { status, output } = await wine.run(clone, `call ${command}`, PUBLISHED);
    expect(output).toContain(`${command} needs Linux or macOS. On Windows, run it in WSL.`);
    expect(status).not.toBe(0);
  });
});

describe("the packages that were built on Windows", SLOW, () => {
  it("run the README's client example, also with the cookie of erl.exe", async () => {
    const epmd = await startEpmd();
    const variables = { ERL_EPMD_PORT: `${epmd.port}`, SHOP_COOKIE: "shop-cookie-1" };
    const args = ["--name", "shop1@127.0.0.1", "--cookie", variables.SHOP_COOKIE, "--no-halt"];
    const loopback = ["--erl", "-start_epmd false -kernel inet_dist_use_interface {127,0,0,1}"];
    const shop = await OwnedProcess.start(
      "shop",
      "elixir",
      [...args, ...loopback, "-e", "IO.puts(:ready)"],
      variables,
    );
    await expect.poll(() => shop.output).toContain("ready");
    const blocks = readFileSync(join(root, "README.md"), "utf8").matchAll(/^```js\n(.*?)^```/gms);
    const example = Array.from(blocks, ([, code]) => code!).find((code) => code.includes("upcase"))!;
    writeFileSync(join(app, "call.mjs"), example);
    expect(await wine.run(app, "node call.mjs", variables)).toEqual({ status: 0, output: "GRÜSSE\n" });

    writeFileSync(join(app, "home.mjs"), example.replace(/, \{ cookie: .*? \}/, ""));
    writeFileSync(join(app, ".erlang.cookie"), variables.SHOP_COOKIE);
    const home = `set HOMEDRIVE=Z:\nset HOMEPATH=${windowsPath(app).slice(2)}\nset SHOP_COOKIE=\nnode home.mjs`;
    expect(await wine.run(app, home, variables)).toEqual({ status: 0, output: "GRÜSSE\n" });
  });

  it("carry a call between two nodes on Linux", async () => {
    const cluster = async (id: string) => {
      const { port } = await startEpmd();
      const cookie = `cookie-of-the-${id}-cluster`;
      const beam = await startBeam({ name: `${id}@127.0.0.1`, cookie, epmdPort: port });
      onTestFinished(() => beam.stop());
      const own = { node: "bridge@127.0.0.1", cookie, listen: { host: "127.0.0.1" }, epmd: { port } };
      return { beam, options: { ...own, discovery: { hosts: [beam.node] } } };
    };
    const [shop, billing] = [await cluster("shop"), await cluster("billing")];
    const file = {
      clusters: { shop: shop.options, billing: billing.options },
      routes: [{ from: "shop", to: "billing", function: "erlang:node/0", nodes: "billing@*" }],
    };
    writeFileSync(join(app, "isthmus.yaml"), JSON.stringify(file));
    const bridge = await wine.start(app, `${ISTHMUS} run isthmus.yaml`);
    await expect.poll(bridge.output, SLOW).toMatch(/node connected.*node connected/s);
    expect(await shop.beam.eval("erpc:call('bridge@127.0.0.1', erlang, node, [])")).toBe(
      "'billing@127.0.0.1'",
    );
    expect(await shop.beam.eval("rpc:call('bridge@127.0.0.1', erlang, time, [])")).toContain("undef");
  });

  it("say that admin.socket needs WSL", async () => {
    const { port } = await startEpmd();
    const cluster = (id: string) => ({
      node: `to_${id}@127.0.0.1`,
      cookie: `cookie-of-the-${id}-cluster`,
      listen: { host: "127.0.0.1" },
      epmd: { port },
    });
    const admin = { listen: { host: "127.0.0.1", port: 0 }, socket: "admin.sock" };
    const file = {
      admin,
      clusters: { shop: cluster("shop"), billing: cluster("billing") },
    };
    writeFileSync(join(app, "socket.yaml"), JSON.stringify(file));
    const { output } = await wine.run(app, `${ISTHMUS} run socket.yaml`);
    expect(output).toContain("admin.socket needs WSL");
  });

  it("run a custom command's batch file only with cmd /c, and end a command at its timeout", async () => {
    writeFileSync(join(app, "discover.mjs"), readFileSync(new URL("discover.mjs", import.meta.url)));
    const { output } = await wine.run(app, "node discover.mjs");
    expect(output.trim().split("\n")).toEqual([
      expect.stringContaining("run it with cmd /c, as in [cmd, /c, nodes]."),
      expect.stringContaining("run it with cmd /c, as in [cmd, /c, nodes.bat]."),
      "shop1@127.0.0.1",
      expect.stringContaining("shell: true needs WSL"),
      expect.stringContaining("within"),
      "the command has ended",
    ]);
  });
});
