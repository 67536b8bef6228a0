import { execFileSync } from "node:child_process";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, expect, it } from "vitest";
import { type Beam, startBeam } from "../../../../test/support/beam.ts";
import { type Epmd, startEpmd } from "../../../../test/support/epmd.ts";
import { isthmus, start } from "./support/isthmus.ts";

let folder: string;
let epmd: Epmd;
let shop: Beam;
let billing: Beam;
let env: Record<string, string>;

beforeAll(async () => {
  folder = mkdtempSync(join(tmpdir(), "isthmus-doctor-"));
  epmd = await startEpmd();
  [shop, billing] = await Promise.all([
    startBeam({ name: "shop1@127.0.0.1", cookie: "shop_biscuit", epmdPort: epmd.port }),
    startBeam({ name: "billing1@127.0.0.1", cookie: "billing_biscuit", epmdPort: epmd.port }),
  ]);
  await billing.eval("isthmus_probe:orders('Elixir.MyApp.Orders')");
  env = { ERL_EPMD_PORT: String(epmd.port), SHOP_COOKIE: "shop_biscuit", BILLING_COOKIE: "billing_biscuit" };
});
afterAll(async () => {
  await Promise.all([shop?.stop(), billing?.stop()]);
  await epmd?.stop();
  rmSync(folder, { recursive: true, force: true });
});

it("calls a GenServer, and prints the reply in the request's syntax", async () => {
  const cookie = { ...env, ISTHMUS_COOKIE: "billing_biscuit" };
  const call = (request: string) => isthmus(["call", billing.node, "MyApp.Orders", request], cookie);
  expect(await call("{:echo, %Shop.Order{a: [1, nil]}}")).toEqual({
    status: 0,
    stdout: "%Shop.Order{a: [1, nil]}\n",
    stderr: "",
  });
  expect((await call("{echo, #{a => [1, undefined]}}")).stdout).toBe("#{a => [1, undefined]}\n");
  const { status, stderr } = await isthmus(["call", billing.node, "MyApp.Order", ":get"], cookie);
  expect({ status, stderr }).toMatchObject({
    status: 1,
    stderr: expect.stringContaining("The call to MyApp.Order on"),
  });
});

it("calls a function in either syntax", async () => {
  const call = (text: string) =>
    isthmus(["call", billing.node, text], { ...env, ISTHMUS_COOKIE: "billing_biscuit" });
  expect((await call(':lists.keyfind(:b, 1, [a: 1, b: "two"])')).stdout).toBe('{:b, "two"}\n');
  expect((await call('erlang:list_to_atom("ok").')).stdout).toBe("ok\n");
  expect((await call("erlang:node()")).stdout).toBe("'billing1@127.0.0.1'\n");
  expect(await call("MyApp.Missing.get(1)")).toMatchObject({
    status: 1,
    stderr: expect.stringMatching(/MyApp\.Missing[.:]get/),
  });
  expect((await call("lists:max([1,)")).stderr).toContain("column 14");
});

it("forms a cluster without a file, from the environment of a release", async () => {
  const release = {
    RELEASE_NODE: shop.node,
    RELEASE_COOKIE: "shop_biscuit",
    LIBCLUSTER_STRATEGY: "local-epmd",
  };
  const { status, stdout } = await isthmus(["form", "--dry-run"], { ...env, ...release });
  expect(stdout).toContain("topology environment (local-epmd)\n  would connect  billing1@127.0.0.1\n");
  expect(status).toBe(0);

  const wrong = { ...env, ...release, RELEASE_COOKIE: "other_biscuit" };
  const failed = await isthmus(["form", "--once", "--timeout", "5"], wrong);
  expect(failed).toMatchObject({ status: 1, stderr: expect.stringContaining("HANDSHAKE_COOKIE_REJECTED") });
});

it("exits silently when its output is closed", async () => {
  const { child, ended } = start(["--help"]);
  child.stdout!.destroy();
  expect((await ended).stderr).toBe("");
});

it("completes commands in zsh and fish", async () => {
  const complete = async (shell: string, code: string): Promise<string> => {
    const file = join(folder, `completion.${shell}`);
    writeFileSync(file, (await isthmus(["completion", shell])).stdout);
    return execFileSync(shell, ["-c", code, file], { encoding: "utf8" });
  };
  expect(await complete("fish", 'source $argv[1]; complete -C "isthmus check --ex"')).toMatch(/^--explain\t/);
  // zsh completes only in an interactive shell.
  const calls = "_arguments() { print -r -- $* }; words=(isthmus check) CURRENT=3; _isthmus";
  const code = `compdef() { print $* }; source $0; ${calls}`;
  expect(await complete("zsh", code)).toMatch(/^_isthmus isthmus\n.*--explain\[/);
});

it("pings a node, and says why another one does not answer", async () => {
  const cookie = { ...env, ISTHMUS_COOKIE: "shop_biscuit" };
  const { status, stdout } = await isthmus(["ping", `:"${shop.node}"`], cookie);
  expect({ status, stdout }).toEqual({
    status: 0,
    stdout: expect.stringMatching(/^shop1@127\.0\.0\.1 answered after [\d.]+ ms\n$/),
  });
  const wrong = await isthmus(["ping", billing.node], cookie);
  expect(wrong.status).toBe(1);
  expect(wrong.stderr).toContain("HANDSHAKE_COOKIE_REJECTED");
  expect((await isthmus(["ping", "shop2@127.0.0.1"], cookie)).stderr).toContain("NODE_NOT_REGISTERED");
});

it("generates a configuration from running nodes, and finds the processes of its routes", async () => {
  const other = await startBeam({ name: "shop2@127.0.0.1", cookie: "shop_biscuit", epmdPort: epmd.port });
  expect(await other.eval("net_kernel:connect_node('shop1@127.0.0.1')")).toBe("true");
  for (const beam of [shop, other]) await beam.eval("isthmus_probe:orders(carts)");
  await other.eval("isthmus_probe:orders(only_on_second)");
  await shop.eval("logger:add_handler(audit, logger_std_h, #{})");
  const { status, stdout, stderr } = await isthmus(["init", shop.node, `billing='${billing.node}'`], env);
  expect({ status, stderr }).toEqual({ status: 0, stderr: "" });
  expect(stdout).not.toContain("biscuit");
  expect(stdout).toContain("hosts: [shop1@127.0.0.1, shop2@127.0.0.1]");
  const proposed = stdout.split("\n").filter((line) => line.includes("name:"));
  expect(proposed.join("\n")).toContain("name: MyApp.Orders, node: billing1@127.0.0.1");
  expect(proposed.join("\n")).toContain("name: carts, nodes: [shop1@127.0.0.1, shop2@127.0.0.1]");
  expect(proposed.join("\n")).toContain("name: only_on_second, node: shop2@127.0.0.1");
  for (const name of ["logger_std_h_audit", "kernel_sup", "net_kernel", "rex", "init", "code_server"])
    expect(proposed.join("\n")).not.toContain(`name: ${name},`);

  const file = join(folder, "isthmus.yaml");
  const uncommented = stdout.replace("# routes:", "routes:").replace(/^#( {3}- .*MyApp\.Orders)/m, " $1");
  writeFileSync(file, uncommented, { mode: 0o600 });
  const found = await isthmus(["check", file, "--connect"], env);
  expect(found.stdout).toContain("shop -> billing MyApp.Orders: runs on billing1@127.0.0.1");
  expect(found.status).toBe(0);

  // The check also connects to nodes that a strategy discovers.
  const strategy = "strategy: local-epmd";
  writeFileSync(
    file,
    uncommented
      .replace(/strategy: dns-poll.*\n.*billing1 \}/, strategy)
      .replace("node: billing1@127.0.0.1", 'nodes: ["billing*"]'),
  );
  const discovered = await isthmus(["check", file, "--connect"], env);
  expect(discovered.stdout).toContain("MyApp.Orders: runs on billing1@127.0.0.1");

  writeFileSync(file, uncommented.replace("name: MyApp.Orders", "name: MyApp.Order"));
  const missing = await isthmus(["check", file, "--connect"], { ...env, SHOP_COOKIE: "other_biscuit" });
  expect(missing.status).toBe(1);
  expect(missing.stdout).toContain("Did you mean MyApp.Orders?");
  expect(missing.stdout).toContain(
    "More: isthmus explain HANDSHAKE_COOKIE_REJECTED, isthmus explain NO_PROCESS\n",
  );
  expect(missing.stdout).toContain("shop: shop1@127.0.0.1: ");
  expect(missing.stdout).not.toContain("biscuit");
  await other.stop();
});
