// Follows docs/guides/remote-shell.md with real releases, real shells on terminals, and laptops in other
// network namespaces.
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { afterAll, beforeAll, expect, it } from "vitest";
import { buildRelease, onMachines, prints } from "../support/machines.ts";
import { describeNetwork } from "../support/network-namespaces.ts";
import { root } from "../support/pages.ts";
import { until } from "../support/two-clusters.ts";
import { PAGE, SECRETS, startProduction } from "./scene.ts";

const IEX = "-- iex --name me@127.0.0.1 --remsh {node}";
const ERL = "-- erl -name me@127.0.0.1 -remsh {node}";
/** Prints the visible nodes, the nodes that `global` knows, and the hidden nodes that stand for laptops. */
const VIEW = `{Node.list(), elem(:global.info(), 2) |> then(&if is_map(&1), do: Enum.filter(Map.keys(&1), fn k -> is_atom(k) end), else: &1),
  Node.list(:hidden) |> Enum.filter(&(to_string(&1) =~ ~r/^(alice|bob|me)/)) |> Enum.sort()} |> inspect() |> IO.puts()`;
const PATIENCE_MS = 60_000;

describeNetwork("isthmus attach, with real releases", () => {
  let project: string;
  let script: string;
  beforeAll(async () => {
    project = mkdtempSync(join(tmpdir(), "isthmus-attach-"));
    await buildRelease(project);
    script = join(project, "_build/prod/rel/shop/bin/shop");
    for (const recipe of [IEX, ERL])
      expect(readFileSync(join(root, PAGE), "utf8")).toContain(recipe.slice(3));
  });
  afterAll(() => rmSync(project, { recursive: true, force: true }));

  it.concurrent("long names: two people with one node name, an outage and a revocation", () =>
    onMachines(project, async (machines) => {
      const { web1, pay1: first, gate: second } = machines;
      const prod = await startProduction(machines, "long");
      const [alice, bob] = await Promise.all([
        prod.terminal(first, "alice", IEX),
        prod.terminal(second, "bob", `--node shop@10.0.0.12 ${ERL}`),
      ]);
      expect(alice.process.output).toContain("alice is attached to prod");
      await alice.type("kept = 6 * 7; {node(), kept + 1}", "43");
      expect(alice.process.output).toContain("iex(shop@10.0.0.11)");
      await bob.type("Kept = 1000, {node(), Kept + 1}.", "{'shop@10.0.0.12',1001}");
      // output from a node that the laptop has not dialed
      await alice.type(':erpc.call(:"shop@10.0.0.12", IO, :puts, [String.upcase("replica")])', "REPLICA");
      const laptops = '[:"alice-1@127.0.0.1", :"bob-1@127.0.0.1"]';
      for (const [i, release] of prod.releases.entries()) {
        const other = `[:"${prod.nodes[1 - i]}"]`;
        expect(await release.rpc(VIEW)).toBe(`{${other}, ${other}, ${laptops}}\n:ok`);
      }

      await first.host.unplug();
      const outage = sleep(10_000);
      await bob.type("Kept + 2.", "1002");
      await outage;
      await first.host.plug();
      await alice.type("kept * 1000", "42000");
      await prints(alice.process, "Connected again. The session goes on");

      web1.file("isthmus.yaml", `${prod.yaml.replace(/ +bob: .*\n/, "")}typo: 1\n`);
      prod.bridge.signal("SIGHUP");
      await prints(prod.bridge, "configuration not reloaded");
      await bob.type("Kept + 3.", "1003");
      web1.file("isthmus.yaml", prod.yaml.replace(/ +bob: .*\n/, ""));
      prod.bridge.signal("SIGHUP");
      await prints(bob.process, "ATTACH_TOKEN_INVALID");
      await alice.type("kept * 2000", "84000");
      expect(await prod.releases[1]!.rpc(VIEW)).toContain(', [:"alice-1@127.0.0.1"]}');

      // closes the terminal
      await alice.process.kill();
      await until(() => prod.record().at(-1)?.["event"] === "detached", "alice has left", PATIENCE_MS);
      expect(prod.bridge.output).not.toContain("TRUNK_GRACE_OVER");
      expect(prod.record()).toEqual(
        expect.arrayContaining(
          [
            { person: "alice", event: "attached", address: "10.0.0.13" },
            { person: "alice", event: "input", node: "shop@10.0.0.11", text: "kept * 1000\n" },
            { person: "bob", event: "call", node: "shop@10.0.0.12", function: "shell:start/0" },
            { person: "bob", event: "input", node: "shop@10.0.0.12", text: "Kept + 2 ." },
            { person: "alice", event: "resumed" },
            { person: "bob", event: "detached", reason: "revoked" },
            { person: "alice", event: "detached", reason: "left" },
            { person: "bob", event: "refused", address: "10.0.0.14" },
          ].map((line) => expect.objectContaining(line)),
        ),
      );
      expect(prod.record().filter(({ text }) => text === "kept * 1000\n")).toHaveLength(1);
      for (const secret of Object.values(SECRETS))
        expect(JSON.stringify(prod.record()) + prod.bridge.output).not.toContain(secret);
    }));

  it.concurrent("short names: a shared connection, bin/shop rpc, and a second machine", () =>
    onMachines(project, async (machines) => {
      const { pay1: first, gate: second } = machines;
      const prod = await startProduction(machines, "short");
      const opener = await prod.attach(first, "alice");
      await prints(opener, "Press Ctrl+C");
      expect(opener.output).toContain(
        "# shop-web1@127.0.0.1 is shop@web1\n# shop-web2@127.0.0.1 is shop@web2\n",
      );
      const shell = await prod.terminal(first, "alice", IEX);
      expect(await opener.stop()).toMatchObject({ code: 0 });
      await shell.type("{node(), 6 * 700}", "4200");
      expect(shell.process.output).toContain("iex(shop@web1)");
      await shell.press("Shop.eventu\t", "ally");

      // Each run has another random node name, but production sees the same name again.
      const code = "IO.inspect({node(), node(Process.group_leader())})";
      for (let run = 0; run < 2; run++) {
        const rpc = await prod.attach(first, "alice", "--node", "shop@web2", "--", script, "rpc", code);
        expect(await rpc.exited, rpc.output).toMatchObject({ code: 0 });
        expect(rpc.output).toContain('{:shop@web2, :"alice-2@localhost"}');
      }
      expect(await prod.releases[0]!.rpc(VIEW)).toBe(
        '{[:shop@web2], [:shop@web2], [:"alice-1@localhost"]}\n:ok',
      );
      const events = (event: string) => prod.record().filter((line) => line["event"] === event);
      expect(events("attached")).toHaveLength(1);
      expect(events("call").filter(({ text }) => text?.includes(code))).toMatchObject([
        { person: "alice", node: "shop@web2", function: "Elixir.Kernel.CLI:rpc_eval/1" },
        { person: "alice" },
      ]);
      const listening = await first.host.run("ss", "-Hltn");
      expect(
        listening
          .trim()
          .split("\n")
          .filter((line) => !/ (127\.0\.0\.1|\[::1\]):/.test(line)),
      ).toEqual([]);

      const refused = await prod.attach(second, "alice", "--", "true");
      expect(await refused.exited).toMatchObject({ code: 1 });
      expect(refused.output).toContain("alice is already attached from 10.0.0.13. Add --replace");
      const replacing = await prod.attach(second, "alice", "--replace");
      await prints(replacing, "Press Ctrl+C");
      expect(await shell.process.exited).toMatchObject({ code: 1 });
      expect(shell.process.output).toContain("alice has attached from another machine");

      // A broken connection does not keep the person out.
      await second.host.unplug();
      await prints(prod.bridge, "TRUNK_SILENT");
      const failing = await prod.attach(first, "alice", "--", script, "rpc", 'raise "on purpose"');
      expect(await failing.exited).toMatchObject({ code: 1 });
      expect(failing.output).toContain("(RuntimeError) on purpose");
      expect(events("detached").slice(0, 2)).toMatchObject([
        { reason: "replaced" },
        { reason: "connection lost" },
      ]);
    }));
});
