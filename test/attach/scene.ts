// Production on two machines, behind a firewall that lets the two laptops reach only the trunk's port.
import { execFileSync } from "node:child_process";
import { appendFileSync, readFileSync } from "node:fs";
import { dirname } from "node:path";
import { command } from "../support/bridge-command.ts";
import { type Env, fromManual, type Machine, type Machines, prints } from "../support/machines.ts";
import type { OwnedProcess } from "../support/owned-process.ts";

export const PAGE = "docs/guides/remote-shell.md";
export const SECRETS = { alice: "alice-0123456789abcdef", bob: "bob:0123456789abcdef" };
const COOKIE = "shop-cookie-0123456789";
const URL = "wss://10.0.0.11:8443/trunk";
const FIREWALL = `table inet laptops { chain in { type filter hook input priority 0;
  tcp dport 8443 accept; ip saddr { 10.0.0.13, 10.0.0.14 } drop; }; }\n`;

/** A command that runs on a terminal of its own. */
export interface Terminal {
  readonly process: OwnedProcess;
  /** Presses keys, and waits until the terminal shows `expected`. */
  press(keys: string, expected: string): Promise<void>;
  /** Types a line, and waits until the terminal shows `expected`. */
  type(line: string, expected: string): Promise<void>;
}

let terminals = 0;

export async function startProduction({ web1, web2 }: Machines, names: "long" | "short") {
  // A test chooses its Elixir through PATH.
  const env = { PATH: process.env["PATH"]! };
  const hosts = names === "long" ? ["10.0.0.11", "10.0.0.12"] : ["web1", "web2"];
  const nodes = hosts.map((host) => `shop@${host}`);
  const releases = await Promise.all(
    [web1, web2].map(async (machine, i) => {
      await machine.host.run("nft", "-f", machine.file("firewall.nft", FIREWALL));
      const distribution = names === "long" ? "name" : "sname";
      return machine
        .install({
          ...env,
          RELEASE_COOKIE: COOKIE,
          RELEASE_DISTRIBUTION: distribution,
          RELEASE_NODE: nodes[i]!,
        })
        .start();
    }),
  );
  const setup = fromManual(PAGE, "umask 077").replace("DNS:prod.example.com", "IP:10.0.0.11");
  const folder = dirname(web1.file("setup.sh", setup));
  await web1.run("sh", ["-e", "setup.sh"]);
  web1.file("alice", `${SECRETS.alice}\n`);
  const ca = readFileSync(`${folder}/door.pem`, "utf8");
  const manual = fromManual(PAGE, "# isthmus.yaml")
    .replaceAll("10.0.0.11", hosts[0]!)
    .replaceAll("10.0.0.12", hosts[1]!);
  const yaml = `${manual}    bob: { secret: "${SECRETS.bob}" }\n`;
  web1.file("isthmus.yaml", yaml);
  const startBridge = () => web1.isthmus("isthmus run isthmus.yaml", { SHOP_COOKIE: COOKIE });
  const bridge = await startBridge();
  for (const node of nodes) await prints(bridge, `"node":"${node}","hidden":false`);
  await releases[0]!.rpc(`Node.connect(:"${nodes[1]}")`);

  const line = (machine: Machine, args: readonly string[]): string[] => [
    process.execPath,
    command,
    "attach",
    URL,
    "--ca",
    machine.file("ca.pem", ca),
    ...args,
  ];
  const envOf = (machine: Machine, person: keyof typeof SECRETS): Env => ({
    ...env,
    ISTHMUS_TOKEN: `${person}:${SECRETS[person]}`,
    TMPDIR: dirname(machine.file("ca.pem", ca)),
  });
  return {
    nodes,
    releases,
    bridge,
    startBridge,
    cookie: COOKIE,
    yaml,
    record: (): Record<string, string>[] =>
      readFileSync(`${folder}/people.jsonl`, "utf8")
        .trimEnd()
        .split("\n")
        .map((one) => JSON.parse(one)),
    attach(machine: Machine, person: keyof typeof SECRETS, ...args: string[]): Promise<OwnedProcess> {
      const [program, ...rest] = line(machine, args);
      return machine.start(program!, rest, envOf(machine, person));
    },
    async terminal(machine: Machine, person: keyof typeof SECRETS, args: string): Promise<Terminal> {
      const keyboard = `${folder}/keyboard-${terminals++}`;
      execFileSync("mkfifo", [keyboard]);
      const typed = `exec ${line(machine, [args]).join(" ")}`;
      const script = ['exec script -qfec "$1" /dev/null <> "$2"', "sh", typed, keyboard];
      const started = await machine.start("sh", ["-c", ...script], {
        ...envOf(machine, person),
        TERM: "xterm",
        SHELL: "/bin/sh",
      });
      await prints(started, ")1> ");
      const press = async (keys: string, expected: string): Promise<void> => {
        appendFileSync(keyboard, keys);
        await prints(started, expected);
      };
      return { process: started, press, type: (text, expected) => press(`${text}\n`, expected) };
    },
  };
}
