import { type IsthmusError, isIsthmusError } from "@isthmus/wire";
import { plainNodeName } from "@isthmus/wire/internal";
import { Argument, Command, CommanderError, InvalidArgumentError, Option } from "commander";
import type { ConfigProblem } from "../config/problem.ts";
import { version } from "../version.ts";
import { COMPLETIONS } from "./completion.ts";
import { EXIT, exitStatus } from "./exit-status.ts";
import { exitSoon } from "./shutdown-signal.ts";

const COOKIE = "file with the cookie of that node (default: ISTHMUS_COOKIE, or your own)";

const EXAMPLES = `
Examples:
  isthmus check isthmus.yaml     list its problems by line, or describe what it does
  isthmus check isthmus.yaml --explain "shop -> billing call orders"
                                 show the rule that decides, and why
  isthmus check isthmus.yaml --connect
                                 connect to its nodes, and look for the process of each route
  isthmus run isthmus.yaml       link the clusters until SIGTERM
  isthmus status                 show the state of the running bridge
  isthmus top                    show what crosses now
  isthmus tap "shop -> billing orders"
                                 print the messages of a route as they cross
  isthmus init shop1@10.0.0.11 billing1@10.1.0.11
                                 print a first configuration
  isthmus call shop1@10.0.0.11 MyApp.Orders '{:get, 1}'
                                 call a GenServer, and print its answer
  isthmus conform cnode@10.0.2.7 --process echo
                                 ask a node whether it speaks the protocol as OTP does
  isthmus explain EPMD_UNREACHABLE
                                 print what an error means, and what to do
  isthmus names 10.0.0.11        list the nodes that are registered with epmd on a host
  isthmus form form.yaml         connect the local BEAM node to the nodes that are discovered
  isthmus convert config.exs     convert a configuration of libcluster for form

Environment:
  ISTHMUS_COOKIE                 cookie for commands that ask a node (default: that of your user)
  ERL_EPMD_PORT                  default port of epmd (4369)
  NO_COLOR                       disables colours

Exit status:
  0 success, 1 failure, 2 invalid command line, 3 invalid configuration`;

/**
 * The command `isthmus`. Each subcommand is loaded when it is used.
 * @param args the command line without the command's name
 * @returns the exit status; `run` and `form` resolve after their shutdown
 */
export async function main(args: readonly string[]): Promise<number> {
  let status: number = EXIT.OK;
  /** Makes an action of a command that is loaded when it is used. */
  const runs =
    (load: () => Promise<(...args: never[]) => number | Promise<number>>) =>
    async (...args: unknown[]): Promise<void> => {
      status = await (await load())(...(args as never[]));
    };
  const config = new Argument("<config>", "configuration file (YAML)");
  const program = new Command("isthmus")
    .description("Links Erlang and Elixir clusters without merging them.")
    .version(version(), "-V, --version", "print the version")
    .helpOption("-h, --help", "print this help")
    .exitOverride()
    .showHelpAfterError("(add --help for the usage)")
    .addHelpText("after", EXAMPLES);
  program
    .command("run")
    .description("run the bridge until SIGTERM or SIGINT")
    .addArgument(config)
    .addOption(logLevel())
    .addOption(logFormat())
    .action(runs(async () => (await import("./commands/run.ts")).run));
  program
    .command("check")
    .description("list the problems of a configuration, or describe what it does")
    .addArgument(config)
    .option("--explain <question>", 'show which rule decides, for example "shop -> billing call orders"')
    .option("--connect", "connect to its nodes, and look for the process of each route")
    .option("--strict", "exit with status 3 if there are warnings, for CI")
    .addOption(
      new Option("--without-secrets", "accept secrets that are not there, for CI").conflicts("connect"),
    )
    .action(runs(async () => (await import("./commands/check.ts")).check));
  program
    .command("status")
    .description("show the state of a running bridge; its configuration must have admin")
    .addOption(adminUrl())
    .addOption(new Option("--live", "only whether its process works, for health checks").conflicts("json"))
    .option("--json", "print JSON")
    .action((options: { readonly live?: boolean }) =>
      runs(async () =>
        options.live
          ? (await import("./commands/live.ts")).showLife
          : (await import("./commands/status.ts")).showStatus,
      )(options),
    );
  program
    .command("top")
    .description("show what crosses the running bridge now, until Ctrl+C")
    .addOption(adminUrl())
    .action(runs(async () => (await import("./commands/top.ts")).top));
  program
    .command("tap")
    .description("print messages as they cross the running bridge, until Ctrl+C")
    .argument("<route...>", 'clusters and exported name: "shop -> billing orders"')
    .addOption(adminUrl())
    .option("--socket <path>", "its Unix socket (admin.socket): shows the content, not only the form")
    .option("--elixir", "write terms as Elixir does")
    .option("--json", "print JSON lines")
    .action(runs(async () => (await import("./commands/tap.ts")).tap));
  program
    .command("names")
    .description("list the nodes that are registered with epmd")
    .argument("[host]", "host of epmd", "127.0.0.1")
    .addOption(epmdPort())
    .action(runs(async () => (await import("./commands/names.ts")).names));
  program
    .command("form")
    .description("connect the local BEAM node to the nodes that are discovered, until SIGTERM or SIGINT")
    .argument(
      "[config]",
      "configuration file (default: form.yaml, or else LIBCLUSTER_* or DNS_CLUSTER_QUERY, and RELEASE_*)",
    )
    .option("--dry-run", "print what it would do, and change nothing")
    .option("--once", "exit when all nodes are connected, or with status 1 after the timeout")
    .option(
      "--wait-for <nodes>",
      "exit when so many other nodes are connected, or with status 1 after the timeout",
      upTo(10_000, "a number of nodes"),
    )
    .option(
      "--timeout <seconds>",
      "for --dry-run, --once and --wait-for (default: 30)",
      upTo(3600, "a number of seconds"),
    )
    .addOption(logLevel())
    .addOption(logFormat())
    .action(runs(async () => (await import("./commands/form.ts")).form));
  program
    .command("convert")
    .description("convert an application with libcluster or dns_cluster into a file for form")
    .argument("[file]", "a project's folder, or a file of it", "config/runtime.exs")
    .option("--env <name=value>", "value of a variable that decides about the topologies", collect, [])
    .option("--node <name>", "ask this running node instead of reading a file", plainNodeName)
    .option("--cookie-file <file>", "file with the cookie of that node (default: your own)")
    .option("--out <file>", "file to write (default: standard output)")
    .action(runs(async () => (await import("./commands/convert.ts")).convert));
  program
    .command("types")
    .description("print TypeScript for the functions of compiled Elixir and Erlang modules")
    .argument("<sources...>", ".beam files, or folders with some; with --node, applications or modules")
    .option("--node <name>", "ask this running node instead of reading files", plainNodeName)
    .option("--cookie-file <file>", "file with the cookie of that node (default: your own)")
    .option("--lib <folders...>", "folders with more applications, whose types are used")
    .addOption(
      new Option("--profile <profile>", "profile of the client")
        .choices(["elixir", "erlang"])
        .default("elixir"),
    )
    .action(runs(async () => (await import("./commands/types.ts")).types));
  program
    .command("init")
    .description("ask nodes of two clusters what they run, and print a first configuration")
    .argument("<nodes...>", "node names, or CLUSTER=NODE; their cookies are in CLUSTER_COOKIE")
    .action(runs(async () => (await import("./commands/init.ts")).init));
  program
    .command("ping")
    .description("connect to a node, or print why that fails")
    .argument("<node>", "node name", plainNodeName)
    .option("--cookie-file <file>", COOKIE)
    .action(runs(async () => (await import("./commands/call.ts")).ping));
  program
    .command("call")
    .description("call a GenServer of a node, and print its answer")
    .argument("<node>", "node name", plainNodeName)
    .argument("<name>", "registered name: MyApp.Orders, or orders")
    .argument("<request>", "term of Elixir or Erlang: '{:get, 1}', or '{get, 1}'")
    .option("--cookie-file <file>", COOKIE)
    .action(runs(async () => (await import("./commands/call.ts")).call));
  program
    .command("conform")
    .description("ask a node of any kind whether it speaks the distribution protocol as OTP does")
    .argument("[nodes...]", "node names")
    .option("--cookie-file <file>", COOKIE)
    .option("--process <name>", "registered echo process of a node that is no BEAM")
    .option("--list", "list the cases, and ask no node")
    .option("--only <cases>", "only these cases or sections: 1.4,7,fragments", collect)
    .option("--skip <cases>", "not these cases or sections", collect)
    .option("--slow", "also the cases that wait for timers of the node")
    .option("--dangerous", "also the cases that are known to end some nodes")
    .option("--bytes", "print the bytes of all cases, not only of failed ones")
    .option("--json", "print a line of JSON for each node")
    .addOption(
      new Option("--markdown", "print a table with a column for each node").conflicts(["json", "list"]),
    )
    .option("--host <host>", "address of the node (default: the host in its name)")
    .option("--port <port>", "port of the node (default: ask epmd)", upTo(65_535, "a port"))
    .addOption(epmdPort())
    .option("--tls-ca <file>", "use TLS, and trust the authorities in this PEM file")
    .option("--tls-cert <file>", "our certificate")
    .option("--tls-key <file>", "its private key (default: the one in --tls-cert)")
    .option("--tls-server-name <name>", "name in the node's certificate (default: the host in its name)")
    .option(
      "--tick-time <seconds>",
      "net_ticktime of a node that is no BEAM",
      upTo(3600, "a number of seconds"),
      60,
    )
    .option("--timeout <seconds>", "how long an answer may take", upTo(3600, "a number of seconds"), 5)
    .action(runs(async () => (await import("./commands/conform.ts")).conform));
  program
    .command("explain")
    .description("explain an error code, a key, a strategy, a log message, a metric or an exit reason")
    .argument("<topic...>", "EPMD_UNREACHABLE, routes, etcd, signal denied, or noproc")
    .action(runs(async () => (await import("./commands/explain.ts")).explainTopic));
  program
    .command("schema")
    .description("print the JSON schema of the configuration, for editors")
    .addArgument(new Argument("[command]", "whose configuration").choices(["run", "form"]).default("run"))
    .action(async (command: "run" | "form") => {
      const { jsonSchema } = await import("../config/json-schema.ts");
      const { wholeSchema } = await (command === "run"
        ? import("../config/schema.ts")
        : import("../form/config.ts"));
      console.log(JSON.stringify(jsonSchema(wholeSchema, `Configuration of isthmus ${command}`), null, 2));
    });
  program
    .command("completion")
    .description("print the completion for a shell")
    .addArgument(new Argument("<shell>", "name of the shell").choices(Object.keys(COMPLETIONS)))
    .action((shell: string) => console.log(COMPLETIONS[shell]!(program)));
  try {
    await program.parseAsync(args, { from: "user" });
    return status;
  } catch (error) {
    // commander has printed the message
    if (error instanceof CommanderError) return error.exitCode === 0 ? EXIT.OK : EXIT.USAGE;
    if (!isIsthmusError(error)) throw error;
    const { readMore } = await import("./commands/explain.ts");
    const { printable } = await import("../log.ts");
    // it may have the words of a node
    const text = errorText(error).split("\n").map(printable).join("\n");
    console.error(`isthmus: ${text}\n${readMore(topicsOf(error))}`.trimEnd());
    const failed = exitStatus(error.code);
    // the reader of the output may have stopped: a supervisor would wait for the end
    if (process.stdout.writableLength === 0) exitSoon(failed);
    return failed;
  }
}

function adminUrl(): Option {
  return new Option("--url <url>", "address of its admin server")
    .argParser(url)
    .default("http://127.0.0.1:4390");
}

function epmdPort(): Option {
  const meaning = "port of epmd (default: ERL_EPMD_PORT, or 4369)";
  return new Option("--epmd-port <port>", meaning).argParser(upTo(65_535, "a port"));
}

function logLevel(): Option {
  const levels = ["debug", "info", "warn", "error", "silent"];
  return new Option("--log-level <level>", "overrides log.level").choices(levels);
}

function logFormat(): Option {
  const meaning = "overrides log.format; auto: readable on a terminal, else JSON";
  return new Option("--log-format <format>", meaning).choices(["auto", "json", "pretty"]);
}

/** Errors whose message already explains their cause. */
const WITHOUT_CAUSE: ReadonlySet<string> = new Set([
  "CONFIG_UNREADABLE",
  "STATUS_UNREACHABLE",
  "EPMD_UNREACHABLE",
  "ADMIN_LISTEN_FAILED",
  "STATE_FILE_FAILED",
]);

function errorText(error: IsthmusError): string {
  // the message lists all problems, and the code adds nothing
  if (error.code === "CONFIG_INVALID") return `${error.message}\n`;
  const lines = [`${error.message} (${error.code})`];
  if (WITHOUT_CAUSE.has(error.code)) return lines.join("");
  for (let cause = error.cause; cause instanceof Error && lines.length < 5; cause = cause.cause) {
    lines.push(`  because: ${cause.message}`);
  }
  return lines.join("\n");
}

/** What the documentation explains: the error, or the keys that have problems. */
function topicsOf({ code, context }: IsthmusError): readonly string[] {
  if (code !== "CONFIG_INVALID") return [code];
  return (context["problems"] as readonly ConfigProblem[]).map(({ key }) => key);
}

function collect(value: string, others: readonly string[] = []): readonly string[] {
  return [...others, value];
}

function url(text: string): string {
  if (/^https?:\/\//.test(text) && URL.canParse(text)) return text;
  throw new InvalidArgumentError("Give an address such as http://127.0.0.1:4390.");
}

/** Reads a whole number from 1 to `most`. */
function upTo(most: number, what: string) {
  return (text: string): number => {
    const number = Number(text);
    if (/^\d+$/.test(text) && number >= 1 && number <= most) return number;
    throw new InvalidArgumentError(`Give ${what}, 1 to ${most}.`);
  };
}
