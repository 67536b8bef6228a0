import { createHash } from "node:crypto";
import { chmodSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { Cookie } from "@isthmus/dist-handshake";
import { afterEach, beforeEach, expect, it, onTestFinished, vi } from "vitest";
import { loadConfig } from "../../src/config/config.ts";
import { userCookie } from "../../src/running-node.ts";
import { listRisksAsWarnings, ownCluster, refusalOf } from "./support.ts";

listRisksAsWarnings();

let folder: string;

beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), "isthmus-config-"));
});
afterEach(() => rmSync(folder, { recursive: true, force: true }));

function write(path: string, text: string, mode = 0o400): string {
  const file = join(folder, path);
  mkdirSync(dirname(file), { recursive: true });
  writeFileSync(file, text);
  chmodSync(file, mode);
  return file;
}

/** Loads a configuration whose first cluster has this cookie, given as YAML. */
async function load(cookie: string, env: Readonly<Record<string, string>> = {}): Promise<Cookie> {
  const file = write(
    "etc/isthmus.yaml",
    `clusters:\n  a:\n    cookie: ${cookie}\n    node: a@h\n  b: { node: b@h, cookie: other }\n`,
    0o644,
  );
  return ownCluster((await loadConfig(file, { env })).clusters, "a").cookie as Cookie;
}

/** The message with which {@link load} fails. */
async function refusal(cookie: string, env: Readonly<Record<string, string>> = {}): Promise<string> {
  const message = await refusalOf(load(cookie, env));
  expect(message).not.toBe("");
  return message;
}

function digestOf(cookie: Cookie): string {
  const hash = createHash("sha256");
  cookie.addTo(hash);
  return hash.digest("hex");
}

const MONSTER = digestOf(Cookie.of("monster"));

it.each([
  ["relative to the configuration", () => "../secrets/a"],
  ["absolute", () => join(folder, "secrets/a")],
  ["in the home folder", () => "~/secrets/a"],
  ["from the environment", () => '"${SECRETS}/a"'],
])("a cookie file is read, %s", async (_where, path) => {
  write("secrets/a", "monster\n");
  const env = { HOME: folder, SECRETS: join(folder, "secrets") };
  expect(digestOf(await load(`{ file: ${path()} }`, env))).toBe(MONSTER);
});

it("a cookie file that other users can read is refused, unless check_permissions is false", async () => {
  const file = write("secret", "s3cret-of-all\n", 0o440);
  const message = await refusal("{ file: ../secret }");
  expect(message).toContain(`etc/isthmus.yaml:3:13: clusters.a.cookie cannot be used.`);
  expect(message).toContain(`chmod 400 ${file}`);
  expect(message).not.toContain("s3cret");
  expect(digestOf(await load("{ file: ../secret, check_permissions: false }"))).toBe(
    digestOf(Cookie.of("s3cret-of-all")),
  );
});

it("a systemd credential may be readable by its group, whichever secret it holds", async () => {
  vi.stubEnv("CREDENTIALS_DIRECTORY", folder);
  onTestFinished(() => void vi.unstubAllEnvs());
  write("secret", "s3cret-of-sixteen-characters\n", 0o440);
  const lease = "high_availability: { lease: consul, name: a, secret: { file: ../secret } }";
  const file = write(
    "etc/credentials.yaml",
    `clusters:\n  a: { node: a@h, cookie: { file: ../secret } }\n  b: { node: b@h, cookie: "\${B}" }\n${lease}`,
  );
  const { availability } = await loadConfig(file, { env: { B: "the-cookie-of-cluster-b" } });
  expect(availability?.secret()).toBe("s3cret-of-sixteen-characters");
});

it("a missing cookie file is reported with the other problems", async () => {
  const message = await refusal("{ file: ../none }\n    discovery: { hosts: [a@h] }");
  expect(message).toContain("has 2 problems");
  expect(message).toMatch(/3:13: clusters\.a\.cookie cannot be used\. .*none .*there is no such file/);
  expect(message).toContain("  3 |     cookie: { file: ../none }\n");
  expect(message).toContain("4:26: clusters.a.discovery.hosts[0] is the bridge's own name");
});

it("an invalid cookie file is refused without showing its content", async () => {
  write("secret", "s3cret\nand more\n");
  const message = await refusal("{ file: ../secret }");
  expect(message).toContain("exactly one line of printable ASCII");
  expect(message).not.toContain("s3cret");
});

it("the home folder is searched as by OTP", async () => {
  const config = write("home/.config/erlang/.erlang.cookie", "monster");
  const env = { HOME: join(folder, "home") };
  expect(digestOf(await load("{ home: true }", env))).toBe(MONSTER);
  write("home/.erlang.cookie", "first");
  expect(digestOf(await load("{ home: true }", env))).toBe(digestOf(Cookie.of("first")));
  // an unusable file is not skipped
  chmodSync(join(folder, "home/.erlang.cookie"), 0o644);
  expect(await refusal("{ home: true }", env)).toContain(`chmod 400 ${join(folder, "home/.erlang.cookie")}`);
  rmSync(join(folder, "home/.erlang.cookie"));
  chmodSync(config, 0o604);
  expect(await refusal("{ home: true }", env)).toContain(`chmod 400 ${config}`);
  rmSync(config);
  expect(await refusal("{ home: true }", env)).toMatch(/home\/\.erlang\.cookie .*there is no such file/);
});

it.each([
  ["none", "there is no such file"],
  ["", "it is a folder"],
])("an unreadable configuration is reported: %j", async (name, why) => {
  await expect(loadConfig(join(folder, name), { env: {} })).rejects.toThrow(
    expect.objectContaining({ code: "CONFIG_UNREADABLE", message: expect.stringContaining(why) }),
  );
});

it("a command that asks a node names the variable for its cookie, when there is none", () => {
  for (const key of ["ISTHMUS_COOKIE", "XDG_CONFIG_HOME"]) vi.stubEnv(key, undefined);
  vi.stubEnv("HOME", folder);
  const missing = expect.objectContaining({ code: "COOKIE_FILE_UNREADABLE" });
  expect(() => userCookie()).toThrow(missing);
  expect(() => userCookie()).toThrow("Set ISTHMUS_COOKIE to the node's cookie.");
  expect(() => userCookie(undefined, "SHOP_COOKIE")).toThrow("SHOP_COOKIE is not set");
  vi.unstubAllEnvs();
});
