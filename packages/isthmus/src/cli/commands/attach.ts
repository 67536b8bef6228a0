import { spawn } from "node:child_process";
import { once } from "node:events";
import { constants } from "node:os";
import { isPersonName } from "@isthmus/bridge/internal";
import { pemProblem } from "@isthmus/dist-handshake/internal";
import { isLoopback } from "@isthmus/wire";
import { decodeText } from "@isthmus/wire/internal";
import { readNamedFile } from "../../config/named-file.ts";
import { isthmusError } from "../../errors.ts";
import { printable } from "../../log.ts";
import { type Joined, join } from "../attach/join.ts";
import { HOLDER_VARIABLE, type Session, type Target } from "../attach/messages.ts";
import { EXIT, usage } from "../exit-status.ts";
import { exitSoon } from "../shutdown-signal.ts";

export interface AttachOptions {
  readonly tokenFile?: string;
  readonly ca?: string;
  readonly node?: string;
  readonly replace?: boolean;
}

type Variables = Readonly<Record<string, string>>;

/** `isthmus attach`: connects this machine to a cluster, and runs a command. @returns the command's exit status */
export async function attach(
  address: string,
  command: readonly string[],
  options: AttachOptions,
): Promise<number> {
  if (process.env[HOLDER_VARIABLE] !== undefined) {
    await (await import("../attach/holder.ts")).hold();
    exitSoon(EXIT.OK);
    return EXIT.OK;
  }
  const url = URL.canParse(address) ? new URL(address) : undefined;
  if (url === undefined || !/^wss?:$/.test(url.protocol) || url.hash !== "")
    return usage("the URL must look like wss://prod.example.com:8443/trunk.");
  if (url.username !== "" || url.password !== "")
    return usage("the URL must not contain the token. Use ISTHMUS_TOKEN or --token-file.");
  if (url.protocol === "ws:" && !isLoopback(url.hostname.replace(/^\[|\]$/g, "")))
    return usage("ws:// is not encrypted, so it is allowed only on loopback. Use wss://.");
  if (url.pathname === "/") url.pathname = "/trunk";
  const target = {
    url: url.href,
    ...readToken(options),
    ca: readCa(options),
    replace: options.replace === true,
  };
  delete process.env["ISTHMUS_TOKEN"];
  const joined = await join(target, say);
  const { session, socket } = joined;
  const ended = follow(joined);
  try {
    const node = chooseNode(session, options.node);
    const variables = variablesFor(session, node);
    say(
      `${target.person} is attached to ${session.site}, and what you send is recorded. The node is ${node}.`,
    );
    if (command.length === 0) return await stayOpen(session, variables, ended);
    // The command goes on after a failure, because it may have unsaved work.
    void ended.then((error) => socket.writableEnded || say(`${error.message} (${error.code})`));
    return await run(
      command.map((one) => one.replaceAll("{node}", node)),
      variables,
      () => socket.end(),
    );
  } finally {
    socket.end();
    await ended;
  }
}

function readToken({ tokenFile }: AttachOptions): Pick<Target, "person" | "secret"> {
  const text =
    tokenFile === undefined
      ? process.env["ISTHMUS_TOKEN"]
      : decodeText(readNamedFile(tokenFile, { checkPermissions: true }));
  if (text === undefined)
    throw isthmusError(
      "ATTACH_TOKEN_INVALID",
      "There is no token. Set ISTHMUS_TOKEN to NAME:SECRET, or use --token-file.",
    );
  if (typeof text !== "string")
    throw isthmusError("ATTACH_TOKEN_INVALID", `The file ${tokenFile} ${text.problem}.`);
  const [, person = "", secret = ""] = /^([^:]*):(.*)$/.exec(text.trim()) ?? [];
  if (isPersonName(person) && Buffer.byteLength(secret) >= 16) return { person, secret };
  throw isthmusError(
    "ATTACH_TOKEN_INVALID",
    `${tokenFile ?? "ISTHMUS_TOKEN"} must contain NAME:SECRET on one line, with a secret of at least 16 bytes.`,
  );
}

function readCa({ ca }: AttachOptions): string | undefined {
  if (ca === undefined) return undefined;
  const pem = readNamedFile(ca, { checkPermissions: false });
  const problem = pemProblem(pem, "certificate");
  if (problem !== undefined) throw isthmusError("ATTACH_CA_UNKNOWN", `The file ${ca} ${problem}.`);
  return pem.toString();
}

function chooseNode({ site, nodes }: Session, wanted: string | undefined): string {
  const found = nodes.find(({ name, of }) => wanted === undefined || wanted === name || wanted === of);
  if (found !== undefined) return found.name;
  throw isthmusError(
    "ATTACH_NO_NODE",
    nodes.length === 0
      ? `The bridge of ${site} is not connected to any node of its cluster.`
      : `${site} has no node ${wanted}. Use one of: ${nodes.map(({ of }) => of).join(", ")}.`,
  );
}

function variablesFor({ epmdPort, cookie, bridge, nodes }: Session, node: string): Variables {
  // A cookie for each node works even if the tool sets a default cookie of its own, as releases and Livebook do.
  const cookies = [bridge, ...nodes.map(({ name }) => name)].map((name) => `-setcookie ${name} ${cookie}`);
  const flags = [process.env["ERL_AFLAGS"] ?? "", "-kernel inet_dist_use_interface {127,0,0,1}", ...cookies];
  return {
    ERL_EPMD_PORT: String(epmdPort),
    ERL_AFLAGS: flags.join(" ").trim(),
    RELEASE_DISTRIBUTION: "name",
    RELEASE_NODE: node,
    RELEASE_COOKIE: cookie,
    LIVEBOOK_DEFAULT_RUNTIME: `attached:${node}:${cookie}`,
  };
}

/** Prints the holder's notices. @returns why the connection has ended */
async function follow({ messages }: Joined) {
  for await (const message of messages) {
    if ("notice" in message) say(message.notice);
    else if ("failure" in message) return isthmusError(message.failure.code, message.failure.message);
  }
  return isthmusError("ATTACH_FAILED", "The background process that held the connection has ended.");
}

async function stayOpen({ nodes }: Session, variables: Variables, ended: Promise<Error>): Promise<number> {
  const lines = [
    ...nodes.map(({ name, of }) => `# ${name} is ${printable(of)}`),
    ...Object.entries(variables).map(([name, value]) => `export ${name}='${value.replaceAll("'", "'\\''")}'`),
  ];
  console.log(lines.join("\n"));
  say("Export these variables in another terminal. Press Ctrl+C to detach.");
  const error = await new Promise<Error | undefined>((resolve) => {
    for (const signal of ["SIGINT", "SIGTERM"]) process.once(signal, () => resolve(undefined));
    void ended.then(resolve);
  });
  if (error !== undefined) throw error;
  return EXIT.OK;
}

/** Runs the command on our terminal. @returns its exit status, as a shell would report it */
async function run(
  [program, ...args]: readonly string[],
  variables: Variables,
  detach: () => void,
): Promise<number> {
  const child = spawn(program!, args, { stdio: "inherit", env: { ...process.env, ...variables } });
  // The terminal sends these to the command too, and a BEAM answers Ctrl+C with a menu instead of exiting.
  for (const signal of ["SIGINT", "SIGQUIT"]) process.on(signal, () => undefined);
  process.on("SIGTERM", () => child.kill("SIGTERM"));
  process.on("SIGHUP", () => {
    detach();
    child.kill("SIGHUP");
  });
  try {
    const [code, signal] = (await once(child, "exit")) as [number | null, NodeJS.Signals];
    return code ?? 128 + constants.signals[signal];
  } catch (error) {
    const isMissing = (error as NodeJS.ErrnoException).code === "ENOENT";
    say(`${program} cannot be run: ${isMissing ? "there is no such command" : (error as Error).message}.`);
    return isMissing ? 127 : 126;
  }
}

/** Writes to stderr, because stdout belongs to the command. A shell may have put the terminal in raw mode. */
function say(text: string): void {
  process.stderr.write(`isthmus: ${printable(text)}${process.stderr.isTTY ? "\r" : ""}\n`);
}
