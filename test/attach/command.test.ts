// `isthmus attach` on loopback: its messages, its environment, the record, and what a person cannot reach.
import { execFileSync } from "node:child_process";
import { createHash } from "node:crypto";
import { mkdirSync, readFileSync, renameSync, statSync } from "node:fs";
import { join } from "node:path";
import { laptopOptions } from "@isthmus/bridge/internal";
import { webSocket } from "@isthmus/trunk";
import { afterAll, beforeAll, expect, it, onTestFinished } from "vitest";
import { decodeHello, decodeMessage, encodeHello } from "../../packages/trunk/src/codec.ts";
import { type Beam, startBeam } from "../support/beam.ts";
import { BridgeCommands, command, type RunningBridge, start } from "../support/bridge-command.ts";
import { type Epmd, startEpmd } from "../support/epmd.ts";
import { eachOtp } from "../support/peers.ts";
import { startRiskyBridge } from "../support/risky-bridges.ts";
import { makeCertificates } from "../support/trunk-certificates.ts";
import { until } from "../support/two-clusters.ts";

const SECRET = "alice-0123456789abcdef";
const SITE_SECRET = "north-0123456789abcdef";
const ALICE = `alice: { secret: ${SECRET} }`;
const NODE = "shop1-127-0-0-1@127.0.0.1";
const { cert, key, ca } = makeCertificates("127.0.0.1")[0]!;
const files = new BridgeCommands();
const recordFile = join(files.folder, "people.jsonl");
let epmd: Epmd;
let shop: Beam;
let billing: Beam;
let bridge: RunningBridge;
let url: string;

/** The rule has no `from`, so it applies to any cluster. */
const config = (allow: string, record = recordFile): string => `
clusters:
  shop: { node: to_shop@127.0.0.1, cookie: shop-0123456789, listen: { host: 127.0.0.1 }, epmd: { port: ${epmd.port} }, discovery: { hosts: [shop1@127.0.0.1] } }
  billing: { node: to_billing@127.0.0.1, cookie: billing-0123456789, listen: { host: 127.0.0.1 }, epmd: { port: ${epmd.port} } }
policy: [{ action: allow, to: billing, rpc: "erlang:node/0", nodes: [billing1@127.0.0.1] }]
trunk:
  site: prod
  listen: { host: 127.0.0.1, port: 0, tls: { certificate: door.pem, key: door.key } }
  sites: { north: { secret: ${SITE_SECRET} } }
admin: { listen: { port: 0 } }
people:
  cluster: shop
  record: ${record}
  allow:
    ${allow}
`;

async function reload(text: string): Promise<void> {
  const count = (): number => bridge.output.split("configuration reloaded").length;
  const before = count();
  files.write("isthmus.yaml", text);
  bridge.signal("SIGHUP");
  await until(() => count() > before, "the bridge has reloaded");
}

const record = (): Record<string, string>[] =>
  readFileSync(recordFile, "utf8")
    .split("\n")
    .filter(Boolean)
    .map((line) => JSON.parse(line));
const sha256 = (text: string): string => createHash("sha256").update(text).digest("hex");
const status = async () => JSON.parse((await bridge.get("/status")).text);

function launch(args: readonly string[], env: Record<string, string | undefined> = {}) {
  return start([command, "attach", ...args], {
    ISTHMUS_TOKEN: `alice:${SECRET}`,
    TMPDIR: files.folder,
    HOME: files.folder,
    ...env,
  });
}

async function attach(args: readonly string[], env: Record<string, string | undefined> = {}) {
  const started = launch(args, env);
  return { status: await started.ended, output: started.output };
}

const trusted = (...args: string[]): string[] => [url, "--ca", join(files.folder, "ca.pem"), ...args];
const evaluate = (erl: string, code: string): string[] =>
  trusted(
    "--",
    erl,
    "-name",
    "me@127.0.0.1",
    "-hidden",
    "-noshell",
    "-eval",
    `N = '{node}', ${code}, halt().`,
  );

async function stayOpen() {
  const started = launch(trusted());
  await until(() => started.output.includes("Press Ctrl+C"), "attach is open");
  return started;
}

beforeAll(async () => {
  epmd = await startEpmd();
  [shop, billing] = await Promise.all([
    startBeam({ name: "shop1@127.0.0.1", cookie: "shop-0123456789", epmdPort: epmd.port }),
    startBeam({ name: "billing1@127.0.0.1", cookie: "billing-0123456789", epmdPort: epmd.port }),
  ]);
  for (const [name, text] of Object.entries({ "door.pem": cert, "door.key": key, "ca.pem": ca }))
    files.write(name, text);
  bridge = await files.run("isthmus.yaml", config(ALICE));
  await bridge.ready();
  url = `wss://127.0.0.1:${/"port":(\d+),"path"/.exec(bridge.output)![1]}/trunk`;
});
afterAll(async () => {
  await Promise.all([files.stop(), shop.stop(), billing.stop()]);
  await epmd.stop();
});

it("shows other accounts no cookie that works, even if the tool has one on its command line", async () => {
  const code =
    'pong = net_adm:ping(N), io:format("~p uses ~s~n", [init:get_arguments(), erlang:get_cookie()])';
  const { status, output } = await attach([...evaluate("erl", code), "-setcookie", "visible"]);
  const cookie = readFileSync(join(files.folder, ".erlang.cookie"), "utf8");
  const [flags, used] = output.split(" uses ");
  expect({ status, used }).toEqual({ status: 0, used: `${cookie}\n` });
  expect(flags).toContain("visible");
  expect(flags).not.toContain(cookie);
});

it("reaches the cluster from a tool that starts its node later, with another cookie", async () => {
  const code = `net_kernel:start(['later@127.0.0.1', longnames]), erlang:set_cookie(another),
    (fun Wait() -> erlang:get_cookie('{node}') =/= another orelse Wait() end)(),
    io:format("~s~n", [net_adm:ping('{node}')]), halt().`;
  expect((await attach(trusted("--", "erl", "-noshell", "-eval", code))).output).toContain("pong");
});

it("refuses a cookie that other accounts could guess", async () => {
  const home = new BridgeCommands();
  onTestFinished(() => home.stop());
  home.write(".erlang.cookie", "secret");
  const output = expect.stringContaining("could guess the cookie");
  expect(await attach(trusted(), { HOME: home.folder })).toEqual({ status: 1, output });
});

it.runIf(process.platform === "linux")("SIGUSR1 opens no debugger", async () => {
  bridge.signal("SIGUSR1");
  await reload(config(ALICE));
  await status();
  expect(bridge.output).not.toMatch(/debugger|inspector/i);
});

it("gives each failure its own message", async () => {
  const failures = [
    [trusted(), { ISTHMUS_TOKEN: undefined }, 1, "There is no token"],
    [trusted(), { ISTHMUS_TOKEN: SECRET }, 1, "must contain NAME:SECRET"],
    [trusted(), { ISTHMUS_TOKEN: `alice:${SECRET}x` }, 1, "does not accept this token"],
    [trusted(), { ISTHMUS_TOKEN: `north:${SITE_SECRET}` }, 1, "does not accept this token"],
    [[url], {}, 1, "pass its certificate with --ca. (ATTACH_CA_UNKNOWN)"],
    [[`ws://127.0.0.1:${new URL(bridge.url).port}`], {}, 1, "(ATTACH_UNREACHABLE)"],
    [["ws://prod.invalid/trunk"], {}, 2, "allowed only on loopback"],
    [
      trusted("--node", "billing1@127.0.0.1"),
      {},
      1,
      "prod has no node billing1@127.0.0.1. Use one of: shop1@127.0.0.1.",
    ],
    [trusted("--", "no-such-command"), {}, 127, "there is no such command"],
  ] as const;
  for (const [args, env, status, text] of failures) {
    const result = await attach(args, env);
    expect(result).toEqual({ status, output: expect.stringContaining(text) });
    expect(result.output).not.toContain(SECRET);
  }
  expect(record().filter(({ event }) => event === "refused")).toMatchObject([
    { person: "alice", address: "127.0.0.1", reason: "The secret is wrong." },
    { person: "north" },
  ]);
});

it("the bridge's greeting does not tell which people exist", async () => {
  const greeting = async (site: string) => {
    const wire = await webSocket({ url, tls: { ca }, proxy: false })(AbortSignal.timeout(30_000), "attach");
    const hello = {
      versions: [[2, 0]],
      site,
      link: "attach",
      nonce: Buffer.alloc(32),
      secret: true,
    } as const;
    const answer = await new Promise<Buffer>((message, closed) => {
      wire.events = { message, closed };
      wire.send(
        encodeHello({ ...hello, window: 1 << 20, grace: 0, metadata: Buffer.alloc(0), resume: undefined }),
      );
    });
    wire.close();
    const { nonce: _, metadata, ...rest } = decodeHello(decodeMessage(answer));
    return { creation: metadata.readUInt32BE(), rest: { ...rest, flags: metadata.subarray(4) } };
  };
  const [alice, bob, again, carol] = await Promise.all(["alice", "bob", "bob", "carol"].map(greeting));
  expect(bob!.rest).toEqual(alice!.rest);
  expect(again).toEqual(bob);
  expect(new Set([alice, bob, carol].map((one) => one!.creation)).size).toBe(3);
});

it("runs a command without the token, and ends with its status", async () => {
  const script = 'echo "$1"; env; exit 7';
  const { status, output } = await attach(trusted("--", "sh", "-c", script, "sh", "<{node}>"));
  expect(status).toBe(7);
  expect(output).toContain(`<${NODE}>\n`);
  expect(output).toContain(`LIVEBOOK_DEFAULT_RUNTIME=attached:${NODE}:`);
  expect(output).not.toMatch(/ISTHMUS_TOKEN|0123456789/);
  const token = files.write("token", `alice:${SECRET}\r\n`);
  const killed = trusted("--token-file", token, "--", "sh", "-c", "kill -9 $$");
  expect(await attach(killed, { ISTHMUS_TOKEN: undefined })).toMatchObject({ status: 137 });
});

it("trusts the system's CAs and NODE_EXTRA_CA_CERTS, unless --ca is given", async () => {
  const file = join(files.folder, "ca.pem");
  for (const env of [{ SSL_CERT_FILE: file }, { SSL_CERT_DIR: files.folder }, { NODE_EXTRA_CA_CERTS: file }])
    expect(await attach([url, "--", "true"], env)).toMatchObject({ status: 0 });
  const other = files.write("other.pem", makeCertificates("other")[0]!.ca);
  const refused = await attach([url, "--ca", other, "--", "true"], { SSL_CERT_FILE: file });
  expect(refused.output).toContain("ATTACH_CA_UNKNOWN");
});

it("passes piped input to a command that is no remote shell, and reads a token from a pipe", () => {
  const line = 'echo piped | "$@" --token-file <(echo "$TOKEN") -- cat';
  const output = execFileSync(
    "bash",
    ["-c", line, "bash", process.execPath, command, "attach", ...trusted()],
    {
      env: { ...process.env, TOKEN: `alice:${SECRET}`, TMPDIR: files.folder },
      stdio: "pipe",
    },
  );
  expect(String(output)).toBe("piped\n");
});

it("does not join another token's session, however long TMPDIR is", async () => {
  const TMPDIR = join(files.folder, "t".repeat(110));
  mkdirSync(TMPDIR);
  const first = launch(trusted(), { TMPDIR });
  await until(() => first.output.includes("Press Ctrl+C"), "attach is open");
  const second = await attach(trusted("--", "true"), { TMPDIR, ISTHMUS_TOKEN: `alice:${SECRET}x` });
  first.signal("SIGTERM");
  await first.ended;
  expect(second.output).toContain("ATTACH_TOKEN_INVALID");
});

it("starts a tool with a dynamic name", async () => {
  const code = `net_kernel:connect_node(N), io:format("~p", [{erpc:call(N, erlang, abs, [-42])}])`;
  const args = evaluate("erl", code).map((one) => one.replace(/^me@/, "undefined@"));
  expect(await attach(args)).toEqual({ status: 0, output: expect.stringContaining("{42}") });
});

it("a name may have a dot, and adding or removing it is recorded", async () => {
  const secret = `smith-${SECRET}`;
  await reload(config(`${ALICE}\n    alice.smith: { secret: ${secret} }`));
  const code = `io:format("~p", [erpc:call(N, erlang, node, [self()])])`;
  const { output } = await attach(evaluate("erl", code), { ISTHMUS_TOKEN: `alice.smith:${secret}` });
  expect(output).toContain("'alice_smith-1@127.0.0.1'");
  await reload(config(ALICE));
  const events = record().filter(({ person }) => person === "alice.smith");
  expect(events.map(({ event }) => event)).toEqual(["added", "attached", "call", "detached", "removed"]);
});

it("keeps nothing about the cluster's nodes for a person who is not attached", async () => {
  const own = await startRiskyBridge({
    clusters: {
      shop: {
        node: "door@127.0.0.1",
        cookie: "pods",
        listen: { host: "127.0.0.1" },
        epmd: { port: epmd.port },
      },
    },
    routes: [],
    trunk: { site: "prod", sites: {}, listen: { host: "127.0.0.1", port: 0 } },
    people: {
      cluster: "shop",
      record: join(files.folder, "absent.jsonl"),
      allow: { alice: { secret: SECRET } },
    },
  });
  const pod = await startBeam({ name: "pod@127.0.0.1", cookie: "pods", epmdPort: epmd.port });
  try {
    expect(await pod.eval("net_adm:ping('door@127.0.0.1')")).toBe("pong");
    expect(own.router("alice").map.size).toBe(0);
  } finally {
    await Promise.all([own.close(), pod.stop()]);
  }
});

it("commands that start at the same time share one connection", async () => {
  const before = record().length;
  const all = await Promise.all([stayOpen(), stayOpen(), stayOpen()]);
  expect((await status()).bridge.people.attached).toEqual([{ person: "alice", address: "127.0.0.1" }]);
  const shown = start([command, "status", "--url", bridge.url]);
  await shown.ended;
  expect(shown.output).toMatch(/attached +alice from 127\.0\.0\.1/);
  for (const one of all) await one.kill();
  await until(() => record().at(-1)?.["event"] === "detached", "alice has left");
  expect(record().slice(before)).toMatchObject([{ event: "attached" }, { event: "detached" }]);
  expect((await bridge.get("/metrics")).text).not.toMatch(/isthmus_(trunk|cluster)_\w+\{[^}]*alice/);
});

eachOtp("the record", ({ erl }) => {
  it("has every call and spawn, with hashes for compiled code and for what is cut off", async () => {
    const before = record().length;
    const code = `[erpc:call(N, erlang, abs, [-1]) || _ <- lists:seq(1, 300)],
      spawn(N, timer, sleep, [101]),
      gen_server:cast({runtime_server, N}, {evaluate_code, elixir, <<"1 + 1">>}),
      gen_server:call({rex, N}, {call, erlang, abs, [-2], user}),
      Captured = <<"a captured value">>,
      erpc:call(N, erlang, is_function, [fun() -> Captured end]),
      erpc:call(N, erlang, is_binary, [<<"FOR1", 4:32, "BEAM">>]),
      erpc:call(N, erlang, is_binary, [<<"FOR1 = source">>]),
      erpc:call(N, erlang, is_binary, [binary:copy(<<"x">>, 1000000)]),
      erpc:call(N, erlang, length, [lists:seq(1, 200000)])`;
    expect(await attach(evaluate(erl, code))).toMatchObject({ status: 0 });
    const lines = record()
      .slice(before)
      .filter(({ event }) => event !== "attached" && event !== "detached");
    const call = { person: "alice", event: "call", node: "shop1@127.0.0.1" };
    expect(lines).toMatchObject([
      ...Array(300).fill({ ...call, function: "erlang:abs/1", text: "[-1]" }),
      { event: "spawn", function: "timer:sleep/1", text: "[101]" },
      { event: "input", to: "runtime_server", text: expect.stringContaining('<<"1 + 1">>') },
      { ...call, function: "erlang:abs/1", text: "[-2]" },
      { text: expect.stringMatching(/^\[#Fun<erl_eval sha256:\w{64}>\(.*a captured value.*\)\]$/) },
      { text: `[#Module<sha256:${sha256("FOR1\0\0\0\x04BEAM")}>]` },
      { text: '[<<"FOR1 = source">>]' },
      {
        text: `[<<"${"x".repeat(7996)}`,
        truncated: true,
        sha256: sha256(`[<<"${"x".repeat(1_000_000)}">>]`),
      },
      { function: "erlang:length/1", truncated: true, sha256: expect.stringMatching(/^\w{64}$/) },
    ]);
  });

  it("has links, their exit signals, group leaders, and io replies that nobody has asked for", async () => {
    const before = record().length;
    // The first call makes sure that the link has arrived, because an unlink cancels a link that is still
    // queued. The second call makes sure that the monitor arrives before the new process's signals.
    const code = `P = spawn(N, timer, sleep, [infinity]),
      link(P),
      erpc:call(N, io, format, ["printed~n"]),
      unlink(P),
      group_leader(self(), P),
      {some_name, N} ! {io_reply, hidden, ok},
      P ! {io_reply, make_ref(), ok},
      Ref = monitor(process, P),
      erpc:call(N, erlang, node, []),
      spawn(fun() -> link(P), exit(through_the_link) end),
      receive {'DOWN', Ref, _, _, through_the_link} -> ok end`;
    expect(await attach(evaluate(erl, code))).toMatchObject({ status: 0 });
    await until(() => record().at(-1)?.["event"] === "detached", "alice has left");
    const [attached, ...lines] = record().slice(before);
    const toProcess = {
      session: attached!["session"],
      node: "shop1@127.0.0.1",
      to: expect.stringMatching(/^#Pid<shop1@/),
    };
    expect(lines).toMatchObject([
      { event: "spawn" },
      { ...toProcess, event: "link" },
      { event: "call", function: "io:format/1" },
      { ...toProcess, event: "unlink" },
      { ...toProcess, event: "group_leader", text: expect.stringMatching(/^#Pid</) },
      { event: "message", to: "some_name", text: "{io_reply, hidden, ok}" },
      { ...toProcess, event: "message" },
      { event: "call", function: "erlang:node/0" },
      { ...toProcess, event: "link" },
      { ...toProcess, event: "exit", link: true, text: "through_the_link" },
      { event: "detached", reason: "left" },
    ]);
  });
});

it("a laptop reaches only its cluster, even if a rule applies to any cluster", async () => {
  const call = (node: string): string => `catch erpc:call('${node}', erlang, node, [], 20000)`;
  expect(await shop.eval(call("to_shop@127.0.0.1"))).toBe("'billing1@127.0.0.1'");
  // This laptop's bridge forwards the call, which the bridge of `isthmus attach` would deny itself.
  const own = await startEpmd();
  const open = webSocket({ url, tls: { ca }, proxy: false });
  const laptop = { person: "alice", secret: SECRET, server: "the server", open, onPeer() {}, replace: false };
  const options = laptopOptions({ ...laptop, node: "isthmus@127.0.0.1", cookie: "laptop", epmd: own });
  const rule = { action: "allow", from: ["laptop"], to: ["cluster"], rpc: ["erlang:node/0"] } as const;
  const near = await startRiskyBridge({ ...options, policy: [rule] });
  const me = await startBeam({ name: "me@127.0.0.1", cookie: "laptop", epmdPort: own.port });
  try {
    await until(
      () => near.status().mirrors.some(({ name, port }) => name === NODE && port),
      "the mirror runs",
    );
    expect(await me.eval(call(NODE))).toBe("'shop1@127.0.0.1'");
    expect(await me.eval(call("isthmus@127.0.0.1"))).toContain("undef");
    await until(() => /"cluster":"alice".*erlang:node\/0.*signal denied/.test(bridge.output), "it is denied");
    expect(
      near
        .status()
        .mirrors.map(({ of }) => of)
        .sort(),
    ).toEqual(["me@127.0.0.1", "shop1@127.0.0.1"]);
    expect(await billing.eval("nodes(connected)")).toBe("['to_billing@127.0.0.1']");
  } finally {
    await Promise.all([near.close(), me.stop()]);
    await own.stop();
  }
  await until(() => record().at(-1)?.["event"] === "detached", "alice has left");
});

it("a reload opens the record again, and a new secret or an empty list ends the connection", async () => {
  const first = await stayOpen();
  renameSync(recordFile, `${recordFile}.1`);
  await reload(config(ALICE));
  expect(statSync(recordFile).mode & 0o777).toBe(0o600);
  expect((await status()).bridge.people.attached).toHaveLength(1);
  await reload(config(`${ALICE.replace("alice-", "other-")}`));
  expect(await first.ended).toBe(1);
  expect(record()).toMatchObject([{ event: "detached", reason: "secret changed" }, { event: "refused" }]);
  await reload(config(ALICE));
  const second = await stayOpen();
  await reload(config(""));
  expect(await second.ended).toBe(1);
  expect(second.output).toContain("ATTACH_TOKEN_INVALID");
  await reload(config(ALICE));
});

it("if the record cannot be written, nothing from a laptop runs, and other traffic goes on", async () => {
  const go = join(files.folder, "go");
  const code = `pong = net_adm:ping(N), io:format("ready~n"),
    fun Wait() -> filelib:is_file("${go}") orelse (timer:sleep(20) == ok andalso Wait()) end(),
    io:format("~p~n", [catch erpc:call(N, persistent_term, put, [unrecorded, true])])`;
  const waiting = launch(evaluate("erl", code));
  await until(() => waiting.output.includes("ready"), "the laptop's node is connected");
  // This file can be opened, but every write fails as on a full disk.
  await reload(config(ALICE, "/dev/full"));
  files.write("go", "");
  await waiting.ended;
  expect(waiting.output).toContain("noconnection");
  expect(await shop.eval("persistent_term:get(unrecorded, false)")).toBe("false");
  expect(await attach(trusted())).toEqual({
    status: 1,
    output: expect.stringContaining("cannot write its record"),
  });
  expect((await status()).problems).toEqual([expect.stringContaining("ENOSPC")]);
  expect(await shop.eval("erpc:call('to_shop@127.0.0.1', erlang, node, [])")).toBe("'billing1@127.0.0.1'");
  await reload(config(ALICE));
  expect(await attach(trusted("--", "true"))).toMatchObject({ status: 0 });
});
