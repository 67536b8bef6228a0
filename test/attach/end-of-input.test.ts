// However a remote shell's input ends, the production node keeps running. Each shell runs on a real terminal.
import { spawn } from "node:child_process";
import { once } from "node:events";
import { delimiter, dirname, join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { startBeam } from "../support/beam.ts";
import { BridgeCommands, command, start } from "../support/bridge-command.ts";
import { startEpmd } from "../support/epmd.ts";
import { eachOtp, inTurn, type OtpRelease, requireOtp } from "../support/peers.ts";

const SECRET = "alice-0123456789abcdef";
const IEX = 'iex --name "me$$@127.0.0.1" --remsh "$RELEASE_NODE"';
const PATIENTLY = { timeout: 60_000, interval: 50 };
const CTRL_D = "\x04";
const SHELLS = `[P || P <- processes(), {current_function, {M, _, _}} <- [process_info(P, current_function)],
  lists:member(M, ['Elixir.IEx.Server', shell])]`;

async function startProduction(otp: OtpRelease) {
  const [files, epmd] = [new BridgeCommands(), await startEpmd()];
  onTestFinished(() => epmd.stop());
  onTestFinished(() => files.stop());
  const shop = await startBeam({ name: "shop@127.0.0.1", cookie: "shop", epmdPort: epmd.port, otp });
  onTestFinished(() => shop.stop());
  const bridge = await files.run(
    "isthmus.yaml",
    `clusters:
  shop: { node: door@127.0.0.1, cookie: shop, listen: { host: 127.0.0.1 }, epmd: { port: ${epmd.port} }, discovery: { hosts: [shop@127.0.0.1] } }
trunk: { site: prod, listen: { host: 127.0.0.1, port: 0 } }
admin: { listen: { port: 0 } }
people: { cluster: shop, record: people.jsonl, allow: { alice: { secret: ${SECRET} } } }`,
  );
  await bridge.ready();
  const attach = [command, "attach", `ws://127.0.0.1:${/"port":(\d+),"path"/.exec(bridge.output)![1]}`];
  const env = { ISTHMUS_TOKEN: `alice:${SECRET}`, TMPDIR: files.folder, HOME: files.folder };
  const opener = start(attach, env);
  onTestFinished(() => opener.kill());
  await expect.poll(() => opener.output, PATIENTLY).toContain("ISTHMUS_ATTACH_COMMAND");
  files.write("variables", opener.output.match(/^export .*/gm)!.join("\n"));

  /** Runs a command line, in which `$ATTACH` stands for `isthmus attach URL --`. */
  function terminal(erl: string, line: string) {
    const child = spawn("script", ["-qfec", line, "/dev/null"], {
      cwd: files.folder,
      env: {
        ...env,
        ATTACH: [process.execPath, ...attach, "--"].join(" "),
        PATH: `${dirname(erl)}${delimiter}${process.env["PATH"]}`,
        ERL_FLAGS: "+S 1 +sbwt none +sbwtdcpu none +sbwtdio none",
        LANG: "C.UTF-8",
        TERM: "xterm",
        SHELL: "/bin/sh",
      },
    });
    const ended = once(child, "exit");
    const close = async (): Promise<void> => {
      child.kill("SIGKILL");
      await ended;
    };
    onTestFinished(close);
    let output = "";
    child.stdout.on("data", (data) => (output += data));
    child.stdin.on("error", () => undefined);
    const shows = (text: RegExp) => expect.poll(() => output, { ...PATIENTLY, message: line }).toMatch(text);
    return { shows, close, ended, press: (keys: string) => child.stdin.write(keys) };
  }

  /** A shell that halts its node never ends, so the node has survived once it has no shell. */
  const survives = () => expect.poll(() => shop.eval(SHELLS), PATIENTLY).toBe("[]");
  return { files, shop, terminal, survives };
}

eachOtp(
  "the end of IEx's input",
  ({ otp, erl }) => {
    it("leaves the node running", { timeout: 240_000 }, async () => {
      const { files, shop, terminal, survives } = await startProduction(otp);
      await terminal(erl, `elixir -e 'File.write!("lib", :code.lib_dir(:elixir))'`).ended;
      await shop.eval(`{ok, Lib} = file:read_file("${join(files.folder, "lib")}"),
        code:add_paths(filelib:wildcard(filename:dirname(binary_to_list(Lib)) ++ "/*/ebin")),
        {ok, _} = application:ensure_all_started(iex)`);
      files.write("console.sh", IEX);

      // Elixir 1.14 opens a local shell unless it has a full terminal.
      const prompt = otp === 25 ? /\)1> / : /shop@127\.0\.0\.1\)1> /;
      for (const line of [
        "$ATTACH iex --remsh {node} | tee session.log",
        `. ./variables; TERM=dumb ${IEX}`,
      ]) {
        const shell = terminal(erl, `${line}; echo has ended`);
        await shell.shows(prompt);
        // Some terminals ignore Ctrl+D, and then evaluate the next line.
        shell.press(`${CTRL_D}6000 + 42\n`);
        await shell.shows(/6042|Shell process terminated|has ended/);
        await shell.close();
        await survives();
      }

      const piped = terminal(erl, "echo '6000 + 42' | $ATTACH sh console.sh");
      await piped.ended;
      await piped.shows(prompt);
      await survives();
    });
  },
  inTurn([25, 27, 29]),
);

it("the end of an Erlang shell's input leaves a node with OTP 25 running", { timeout: 240_000 }, async () => {
  const { terminal, survives } = await startProduction(25);
  const line = `. ./variables; echo '6000 + 42.' | erl -name me@127.0.0.1 -remsh "$RELEASE_NODE"`;
  await terminal(requireOtp(27).erl, line).shows(/6042.*Shell process terminated/s);
  await survives();
});
