// The promise: what an exported function logs, prints or fails with reaches the log of its own node, and
// nobody else.
import { afterAll, afterEach, beforeAll, expect, it } from "vitest";
import type { Beam } from "../support/beam.ts";
import { BridgeCommands, type RunningBridge } from "../support/bridge-command.ts";
import { elixir, startElixirBeam } from "../support/elixir-beam.ts";
import { type Epmd, freePort, startEpmd } from "../support/epmd.ts";
import { OPEN_PIDS_YAML } from "../support/open-pids.ts";
import { root } from "../support/pages.ts";
import { eachOtp, inTurn } from "../support/peers.ts";

const FIRST_SEED = Number(process.env["ISTHMUS_FIRST_SEED"] ?? 1);
const SOON = { timeout: 60_000, interval: 50 };
const BRIDGE = ':"in_shop@127.0.0.1"';
const LABELS = '{from="shop",to="billing",name="Billing.Api.*"}';
const REPORT = /raised an exception/g;

const route = (name: string) =>
  `  - { from: shop, to: billing, function: ${name}, nodes: "billing*", operations: [call, cast] }\n`;

eachOtp(
  "an exported function",
  ({ otp }) => {
    let epmd: Epmd;
    let shop: Beam;
    let billing: Beam;
    let commands: BridgeCommands;
    let logStart = 0;

    const startNode = (cluster: string, files: readonly string[]) =>
      startElixirBeam(
        { name: `${cluster}1@127.0.0.1`, cookie: `cookie_of_${cluster}`, epmdPort: epmd.port, otp },
        files.map((file) => `${root}test/strict/${file}.exs`),
      );
    const call = (name: string, args = "", how = ":erpc.call") =>
      elixir(shop, `${how}(${BRIDGE}, Billing.Api, :${name}, [${args}])`);
    const log = () => billing.output.slice(logStart);
    const logged = (text: string | RegExp) => expect.poll(log, SOON).toMatch(text);
    const resume = (name: string) =>
      expect.poll(() => elixir(billing, `send(:${name}, :continue)`), SOON).toBe(":continue");

    /** @param more further lines of the file, after its first route. @returns the bridge next to billing */
    async function startBridges(sites: number, more = ""): Promise<RunningBridge> {
      const cluster = (id: string) => `
  ${id}:
    ${sites === 2 ? `site: ${id}` : ""}
    node: in_${id}@127.0.0.1
    cookie: cookie_of_${id}
    listen: { host: 127.0.0.1 }
    epmd: { port: ${epmd.port} }
    discovery: { hosts: [${id}1@127.0.0.1] }`;
      const file = `
admin: { listen: { port: 0 } }
clusters:${cluster("shop")}${cluster("billing")}
routes:
${route("Billing.Api.*")}${more}
`;
      const [port, secret] = [await freePort(), "secret: a-secret-that-both-sites-have"];
      const both = `sites: { shop: { ${secret} }, billing: { ${secret}, connect: "ws://127.0.0.1:${port}/trunk" } }`;
      const trunk = `trunk: { site: billing, listen: { host: 127.0.0.1, port: ${port} }, ${both} }`;

      const serving = await commands.run("billing.yaml", sites === 2 ? file + trunk : file);
      if (sites === 2) await commands.run("shop.yaml", `${file}trunk: { site: shop, ${both} }`);

      // A call through `rex` waits for the lookup of `user`, however slow the machine is.
      await expect.poll(() => call("hello", "", ":rpc.block_call"), SOON).toBe(":hello");
      logStart = billing.output.length;
      return serving;
    }

    beforeAll(async () => {
      commands = new BridgeCommands();
      epmd = await startEpmd();
      [shop, billing] = await Promise.all([
        startNode("shop", ["partner"]),
        startNode("billing", ["billing", "home", "echo"]),
      ]);
      // Under a burst, the node would drop some of the lines that these tests count.
      await billing.eval(`logger:update_handler_config(default, config,
        #{burst_limit_enable => false, drop_mode_qlen => 10000, flush_qlen => 10000})`);
    }, 240_000);
    afterEach(() => commands.kill());
    afterAll(async () => {
      await commands.stop();
      await Promise.all([shop?.stop(), billing?.stop()]);
      await epmd.stop();
    });

    it.each([1, 2])("logs and prints on its own node, with %d site(s)", async (sites) => {
      const bridge = await startBridges(sites);
      const ways = [":erpc.call", ":erpc.cast", ":rpc.call", ":rpc.cast", ":rpc.block_call"];
      for (const how of ways) {
        await call("say", `"${how}"`, how);
        await logged(`logged ${how}.`);
        await logged(`printed ${how}.`);
      }

      expect(await call("background", ':job, :say, ["alone"]')).toBe("true");
      await commands.kill();
      await resume("job");
      await logged("logged alone.");
      await logged("printed alone.");
      expect(bridge.output + shop.output).not.toMatch(/(logged|printed) (:|alone)/);
    });

    it.each([1, 2])("has each failure reported once on its own node, with %d site(s)", async (sites) => {
      const bridge = await startBridges(sites);
      const answers: string[] = [];
      for (const how of [":erpc.call", ":rpc.block_call"]) {
        answers.push(await call("charge", `"secret${how}"`, how));
        await logged(`** (RuntimeError) card processor refused merchant secret${how}`);
        answers.push(await call("toss", `"secret${how}"`, how));
        await logged(`{:nocatch, "secret${how}"}`);
        answers.push(await call("leave", `{:bad_return_value, "secret${how}"}`, how));
        await logged(`{:exit, {:bad_return_value, "secret${how}"}}`);

        await call("leave", ":closed", how);
        await call("echo", "{:badrpc, {:EXIT, {:forged, []}}}", how);
        await call("echo", '{:"$badrpc", {:EXIT, {:forged, []}}}', how);
      }

      // The node reports a cast's crash by itself.
      await call("charge", '"of a cast"', ":erpc.cast");
      await logged("merchant of a cast");

      await call("verify", '"Ada"');
      await logged(/#Billing.Card<holder: "Ada", \.\.\.>/);

      expect(log()).not.toContain("4111-1111");
      expect(log().match(REPORT)).toHaveLength(8);
      expect([...answers, bridge.output, (await bridge.get("/status")).text].join()).not.toContain("secret:");
    });

    it("has a large, late or frequent failure reported within bounds", async () => {
      const bridge = await startBridges(1);
      await call("charge", '"with a query " <> String.duplicate("a", 100_000)');
      await logged("merchant with a query aaa");

      const costly = [
        'String.duplicate("a", 1_100_000)',
        "Bitwise.bsl(1, 8 * 600)",
        "Enum.reduce(1..140, 0, &%{&1 => &2})",
      ];
      for (const argument of costly) {
        logStart = billing.output.length;
        await call("total", argument);
        await logged(/\{:too_large_to_report, :function_clause\}\n.*billing.exs:\d+: Billing.Api.total\/1/);
      }
      await expect
        .poll(async () => (await bridge.get("/console.json")).text, SOON)
        .toContain("too large for that node's log");

      await elixir(shop, `:erpc.call(${BRIDGE}, Billing.Api, :later, [:slow, :charge, ["too late"]], 200)`);
      await expect.poll(() => bridge.output, SOON).toMatch(/Billing.Api:later\/3.*caller stopped waiting/);
      // This call follows the bridge's own monitor of the function.
      await call("hello");
      await resume("slow");
      await logged("merchant too late");

      const large = '[:large, :charge, ["late and large " <> String.duplicate("a", 300_000)]]';
      await elixir(shop, `:erpc.call(${BRIDGE}, Billing.Api, :later, ${large}, 200)`);
      await expect.poll(() => bridge.metric(`isthmus_calls_abandoned_total${LABELS}`), SOON).toBe(2);
      await call("hello");
      await resume("large");
      await logged("merchant late and large aaa");

      logStart = billing.output.length;
      await elixir(
        shop,
        `requests = for n <- 1..300, do: :erpc.send_request(${BRIDGE}, Billing.Api, :charge, [n])
        for request <- requests, do: (try do :erpc.receive_response(request) rescue _ -> :ok end)`,
      );
      // The admin server may still have the metrics from before these calls in its cache.
      const readOmitted = () => bridge.metric(`isthmus_failure_reports_omitted_total${LABELS}`);
      await expect.poll(readOmitted, SOON).toBeGreaterThan(0);
      const omitted = (await readOmitted())!;
      await expect.poll(() => log().match(REPORT)?.length, SOON).toBe(300 - omitted);
    });

    it.each([
      ["", false],
      [`policy: [${OPEN_PIDS_YAML}]`, false],
      ["policy: [{ action: allow, from: shop, to: billing, pid: true, operations: [io] }]", true],
    ])("can hand out `user` only if the file opens it: %s", async (policy, isOpen) => {
      const bridge = await startBridges(1, policy);
      const request = '{:put_chars, :unicode, String, :upcase, ["ran there\\n"]}';
      await elixir(
        shop,
        `send(:erpc.call(${BRIDGE}, Billing.Api, :leader, []), {:io_request, self(), make_ref(), ${request}})`,
      );

      if (isOpen) return logged("RAN THERE");
      await expect.poll(() => bridge.output, SOON).toMatch(/OTP's process user of billing1.*signal denied/);
      await call("say", '"afterwards"');
      await logged("printed afterwards.");
      expect(log()).not.toContain("RAN THERE");
    });

    it("runs no code and breaks no logger when it returns or fails with its argument", async () => {
      const routes = Array.from({ length: 40 }, (_, number) => route(`Echo.run${number}/2`));
      await startBridges(1, routes.join(""));
      await elixir(billing, "Home.setup()");
      const logger = await elixir(billing, "Echo.logger()");

      const sent = await elixir(
        shop,
        `for seed <- ${FIRST_SEED}..${FIRST_SEED + 799} do
          Terms.start(seed, Canary)
          {reason, stack} = {Terms.term(:leaf), Terms.term(:stack)}
          term = Terms.pick([
            Terms.term(:reason),
            {reason, stack},
            {make_ref(), :error, reason, stack},
            {Terms.pick([:badrpc, :"$badrpc"]), {:EXIT, {reason, stack}}}
          ])
          args = [${BRIDGE}, Echo, :"run#{rem(seed, 40)}", [Terms.pick([0, 1, 2, 3, 4]), term], 2000]
          apply(:rpc, Terms.pick([:call, :block_call]), args)
        end |> length()`,
      );
      // Elixir looks at the top of the stack to explain these errors.
      for (const kind of [":undef", ":function_clause", ":badarg", "{:badkey, 1}"])
        await call("die", `{make_ref(), :error, ${kind}, [{Canary, :run, [1], [error_info: %{}]}]}`);
      await call("charge", '"at the end"');
      await logged("merchant at the end");

      expect(sent).toBe("800");
      expect(await elixir(billing, "Home.ran()"), `the first seed is ${FIRST_SEED}`).toBe("[]");
      expect(await elixir(billing, "Echo.logger()")).toBe(logger);
      // A bridge that reported nothing would keep the promise too.
      expect(log().match(REPORT)!.length).toBeGreaterThan(100);
    }, 240_000);
  },
  inTurn([25, 29]),
);
