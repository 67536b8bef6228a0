// IEx on a real terminal against a real release, with each supported Elixir. The laptop cannot reach
// production's own addresses.
import { createHash } from "node:crypto";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { delimiter, dirname, join } from "node:path";
import { afterAll, beforeAll, expect, it, vi } from "vitest";
import { buildRelease, onMachines, prints } from "../support/machines.ts";
import { describeNetwork } from "../support/network-namespaces.ts";
import { eachOtp, inTurn } from "../support/peers.ts";
import { startProduction } from "./scene.ts";

const IEX = "iex --name me@127.0.0.1 --remsh {node}";
const PATH = process.env["PATH"]!;
/** Lines that are recorded exactly as they were typed, even by an IEx that sends only their syntax tree. */
const TYPED = {
  ':persistent_term.put(:orders_deleted, "by hand"); 6000 + 42': "6042",
  'Enum.map([1, 2], fn n -> "#{n * 111}" end) |> Enum.join("-")': "111-222",
  "case %{id: 7} do %{id: id} when id > 1 -> id * 1001; _ -> :none end": "7007",
};

/**
 * Builds the release with that `erl` before the tests of a suite.
 * @returns a function that gives its folder
 */
function releaseWith(erl: string): () => string {
  let project: string;
  beforeAll(async () => {
    vi.stubEnv("PATH", `${dirname(erl)}${delimiter}${PATH}`);
    project = mkdtempSync(join(tmpdir(), "isthmus-shells-"));
    await buildRelease(project);
  }, 120_000);
  afterAll(() => {
    vi.unstubAllEnvs();
    rmSync(project, { recursive: true, force: true });
  });
  return () => project;
}

describeNetwork("remote shells", () => {
  eachOtp(
    "IEx",
    ({ otp, erl }) => {
      const project = releaseWith(erl);
      const names = otp === 27 ? "short" : "long";
      it(
        `completes, is recorded, and ends with its node or its session, with ${names} names`,
        { timeout: 240_000 },
        () =>
          onMachines(project(), async (machines) => {
            const { web1, pay1: laptop } = machines;
            const prod = await startProduction(machines, names);
            const [first, second] = prod.nodes as [string, string];
            const script = join(project(), "_build/prod/rel/shop/bin/shop");

            const shell = await prod.terminal(laptop, "alice", `-- ${IEX}`);
            // Only production has this module, so the laptop cannot complete the name by itself.
            await shell.press("Shop.eventu\t", "ally");
            await shell.type("(fn -> 100 * 51 end)", "5100");
            for (const [line, result] of Object.entries(TYPED)) await shell.type(line, result);
            expect(shell.process.output).not.toContain("needs the same versions");

            for (const piped of [IEX.split(" "), [script, "remote"]]) {
              const refused = await prod.attach(laptop, "alice", "--", ...piped);
              expect(await refused.exited).toMatchObject({ code: 1 });
              expect(refused.output).toMatch(/use rpc.*ATTACH_NO_TERMINAL/);
            }

            // The same command works in a second terminal, and that shell ends with its node.
            const other = await prod.terminal(laptop, "alice", `--node ${second} -- ${IEX}`);
            await prod.releases[1]!.process.kill();
            expect(await other.process.exited).toMatchObject({ code: 1 });
            expect(other.process.output).toContain(`because ${second} has stopped`);

            const code = `# ${"x".repeat(9000)}\nIO.puts("the last line")`;
            const rpc = await prod.attach(laptop, "alice", "--", script, "rpc", code);
            expect(await rpc.exited, rpc.output).toMatchObject({ code: 0 });

            web1.file("isthmus.yaml", prod.yaml.replace(/ +alice: .*\n/, ""));
            prod.bridge.signal("SIGHUP");
            expect(await shell.process.exited).toMatchObject({ code: 1 });
            expect(shell.process.output).toContain("ATTACH_TOKEN_INVALID");
            expect(await prod.releases[0]!.rpc("node()")).toContain(first);

            const lines = prod.record().filter(({ person }) => person === "alice");
            const inputs = lines.filter(({ event }) => event === "input");
            expect(inputs.map(({ text }) => text)).toEqual(
              ["Shop.eventually(fn -> 100 * 51 end)", ...Object.keys(TYPED)].map((line) => `${line}\n`),
            );
            expect(
              lines.filter(({ event, text }) => event === "message" && text!.includes("io_reply")),
            ).toEqual([]);
            expect(lines.find(({ truncated }) => truncated)).toMatchObject({
              strings: [createHash("sha256").update(code).digest("hex")],
            });
            const { session } = inputs[0]!;
            expect(
              lines.filter(({ event }) => /^(added|attached|detached|removed)$/.test(event!)),
            ).toMatchObject([
              { event: "added" },
              { event: "attached", session },
              { event: "detached", session, reason: "revoked", address: "10.0.0.13" },
              { event: "removed" },
            ]);
          }),
      );
    },
    inTurn([25, 27, 29]),
  );

  eachOtp(
    "a session",
    ({ erl }) => {
      const project = releaseWith(erl);
      it(
        "names production's versions, reaches a node that starts later, and ends with the bridge",
        { timeout: 240_000 },
        () =>
          onMachines(project(), async (machines) => {
            const { web2, pay1: laptop } = machines;
            const prod = await startProduction(machines, "long");
            const older = `exec env PATH=${PATH} erl -name old@127.0.0.1 -noshell -eval 'net_adm:ping(list_to_atom("{node}"))'`;
            const tool = await prod.attach(laptop, "alice", "--", "sh", "-c", older);
            await prints(tool, "shop@10.0.0.11 runs OTP 29 and Elixir 1.20.");
            expect(tool.output).toMatch(/but your node runs OTP \d+/);

            // The script does not use exec, and gives the shell a cookie of its own.
            const shell = await prod.terminal(laptop, "alice", `-- sh -c '${IEX} --cookie mine; true'`);
            const opener = await prod.attach(laptop, "alice");
            await prints(opener, "Press Ctrl+C");
            const late = await web2.start("elixir", [
              "--name",
              "late@10.0.0.12",
              "--cookie",
              prod.cookie,
              "--no-halt",
              "-e",
              'true = Node.connect(:"shop@10.0.0.11"); true = Node.connect(:"bridge@10.0.0.11")',
            ]);
            await prints(opener, "# late-10-0-0-12@127.0.0.1 is late@10.0.0.12");
            await shell.type(
              ':erpc.call(:"late@10.0.0.12", IO, :puts, [String.upcase("newcomer")])',
              "NEWCOMER",
            );
            const exported = opener.output.split("\n").filter((line) => line.startsWith("export "));
            const call = "elixir --name call@127.0.0.1 --rpc-eval late-10-0-0-12@127.0.0.1 'IO.puts(node())'";
            expect(await laptop.run("sh", ["-c", [...exported, call].join("\n")])).toBe("late@10.0.0.12");
            await late.kill();
            await prints(opener, "# late-10-0-0-12@127.0.0.1 has gone");

            await prod.bridge.stop();
            expect(await shell.process.exited).toMatchObject({ code: 1 });
            expect(shell.process.output).toContain(
              "because the bridge has ended the session. (ATTACH_SHELL_ENDED)",
            );
            expect(prod.record().at(-1)).toMatchObject({ event: "detached", reason: "bridge stopped" });
            await prod.startBridge();
            await prints(tool, "A new session has started.");
            expect(tool.output).not.toContain("Connected again");
            expect(tool.running).toBe(true);
          }),
      );
    },
    [29],
  );
});
