/** @module @isthmus/strategies/custom */
import * as v from "valibot";
import { defineStrategy } from "../define-strategy.ts";
import { optionInvalid, strategiesError } from "../errors.ts";
import { httpRequest, requireSuccess } from "../http/http-client.ts";
import { eachPage, nextPage } from "../http/pages.ts";
import { isHttps } from "../http/tls-files.ts";
import { BASENAME, basenames } from "../node-names.ts";
import type { OptionsInput, OptionsOf } from "../options.ts";
import { type PollAnswer, pollingStrategy } from "../polling-strategy.ts";
import {
  about,
  anyMap,
  commandLine,
  filePath,
  flag,
  fn,
  httpUrl,
  milliseconds,
  pollingInterval,
  text,
  textMap,
  whole,
} from "../schemas.ts";
import type { Strategy } from "../strategy.ts";
import { requiredFile } from "../text-file.ts";
import { runCommand } from "./command.ts";
import { lazyStrategy, loadModule } from "./module.ts";
import { checkNames, nodesIn, parseNames, textsAt } from "./names.ts";

export type { CustomModuleContext } from "./module.ts";

/** Returns node names, or hosts if `nodeBasename` is set. An error counts as a failed discovery. */
export type CustomDiscover = (signal: AbortSignal) => readonly string[] | Promise<readonly string[]>;

/** The size limit for all pages of one response together. */
const MAX_TOTAL_BYTES = 64 * 1024 * 1024;

const SOURCES = ["discover", "module", "command", "file", "url"] as const;

const OPTIONS = {
  url: about(
    "A URL that returns the node names with a 2xx status. `Link` headers to further pages are followed, but redirects are not.",
    v.optional(httpUrl(true)),
    { secret: true },
  ),
  headers: about("HTTP headers to send to `url`.", v.optional(textMap, {}), { secret: true }),
  caFile: about(
    "A PEM file with the CA certificates to trust instead of the system's.",
    v.optional(filePath),
  ),
  command: about(
    "A program that prints the node names, as a list of the program and its arguments.",
    v.optional(commandLine),
    {
      secret: true,
    },
  ),
  shell: about(
    "Whether to run `command`, which must then be one string, with `/bin/sh`. On Windows, this needs WSL.",
    v.optional(flag, false),
  ),
  file: about(
    "A file with the node names. Update it by renaming a temporary file, so that it is never read half-written.",
    v.optional(filePath),
  ),
  module: about(
    "The path or `file:` URL of a JavaScript module. Its default export is a strategy, or a function that returns the node names.",
    v.optional(filePath),
  ),
  options: about("Options to pass to `module`.", v.optional(anyMap, {})),
  discover: about(
    "A function that returns the node names. Only a program can set it.",
    v.optional(fn<CustomDiscover>()),
  ),
  path: about(
    "The path to the names or hosts in a JSON answer, with dots between keys and `*` for every item. Default: the whole answer.",
    v.optional(text),
  ),
  namePath: about("The path to the node name within each item found at `path`.", v.optional(text)),
  addressPath: about(
    "The path, within each item, to the address to dial. Without `name_path`, it is also the host in the node name.",
    v.optional(text),
  ),
  portPath: about(
    "The path to the distribution port within each item. If it is set, epmd is not needed.",
    v.optional(text),
  ),
  nodeBasename: about(
    `${BASENAME} If it is set, entries without \`@\` are hosts. Default: none.`,
    v.optional(basenames),
  ),
  pollingInterval: pollingInterval(),
  timeout: about(
    "How long one poll may take, in milliseconds. A command that takes longer is killed.",
    v.optional(milliseconds(), 15_000),
  ),
  maxBytes: about(
    "The maximum size of the output of `command`, or of each page from `url`.",
    v.optional(whole(1, MAX_TOTAL_BYTES), 1024 * 1024),
  ),
};

type Options = OptionsOf<typeof OPTIONS>;

/** Where the node names come from, and how to find them in the answer. */
export type CustomStrategyOptions = OptionsInput<typeof OPTIONS>;

/**
 * Reads node names from your own source, which can be a function, a module, a command, a file or a URL. Text
 * output must be a JSON array or have one name per line. If any name is invalid, the whole poll fails.
 */
export const custom = defineStrategy({
  name: "custom",
  options: OPTIONS,
  unencrypted: ({ url }) => (isHttps(url) ? undefined : "url"),
  create(given) {
    const sources = SOURCES.filter((source) => given[source] !== undefined);
    if (sources.length !== 1) {
      const found = sources.length === 0 ? "no source" : `several sources: ${sources.join(", ")}`;
      throw invalid(
        sources[0] ?? "discover",
        `The custom strategy has ${found}. Set exactly one of ${SOURCES.join(", ")}.`,
      );
    }
    const { module, command, shell } = given;
    if (shell && command?.length !== 1) {
      throw invalid(
        "command",
        "When shell is true, command must be one string. Write the whole command line instead of a list.",
      );
    }
    const { path, namePath, addressPath, portPath } = given;
    if ((namePath ?? addressPath ?? portPath) !== undefined && path === undefined)
      throw invalid(
        "path",
        'The custom strategy sets name_path, address_path or port_path, but these options also need path, which selects the items. Set path, for example to "*".',
      );
    if (portPath !== undefined && (namePath ?? addressPath) === undefined)
      throw invalid(
        "port_path",
        "The custom strategy cannot build node names from port_path alone. Set name_path or address_path, too.",
      );
    if (command?.length === 0)
      throw invalid(
        "command",
        "The command option of the custom strategy is empty. Set it to the program to run.",
      );
    return module === undefined ? poller(given, readerOf(given)) : fromModule(module, given);
  },
});

type ReadNames = (signal: AbortSignal) => Promise<PollAnswer>;

function readerOf(given: Options): ReadNames {
  const { discover, command, shell, file, url, maxBytes, nodeBasename, path } = given;
  const parse = (texts: readonly string[], source: string): PollAnswer => {
    if (path === undefined) {
      const names = texts.flatMap((one) => parseNames(one, source, nodeBasename));
      // The limit on the number of names applies to all pages together.
      return { nodes: checkNames(names, source) };
    }
    return nodesIn(
      texts.flatMap((one) => textsAt(one, path, source)),
      given,
      source,
    );
  };
  if (discover !== undefined) {
    const source = "The result of the discover function";
    return async (signal) => ({ nodes: checkNames(await discover(signal), source, nodeBasename) });
  }
  if (command !== undefined) {
    const source = `The output of ${shell ? "the command" : command[0]}`;
    const run = { argv: command, shell, maxBytes };
    return async (signal) => parse([await runCommand(run, signal)], source);
  }
  if (file !== undefined) return async () => parse([await requiredFile(file)], `The file ${file}`);
  // Errors show the URL without its query string, which can contain a token.
  const { origin, pathname } = new URL(url!);
  return async (signal) =>
    parse(await pagesOf(url!, given, signal), `The response from ${origin}${pathname}`);
}

/** Fetches the first page, and then follows the `next` link in each response's `Link` header (RFC 8288). */
async function pagesOf(
  first: string,
  { headers, maxBytes, caFile }: Options,
  signal: AbortSignal,
): Promise<string[]> {
  const ca = caFile === undefined ? undefined : await requiredFile(caFile);
  const { origin } = new URL(first);
  const pages: string[] = [];
  let bytes = 0;
  await eachPage(origin, async (url = first) => {
    const request = { url, headers, maxBytes, ca, signal };
    const answer = await httpRequest(request);
    requireSuccess(request, answer);
    bytes += Buffer.byteLength(answer.body);
    if (bytes > MAX_TOTAL_BYTES) {
      const message = `The pages from ${origin} add up to more than 64 MiB. Ask for fewer items or fewer fields.`;
      throw strategiesError("HTTP_BODY_INVALID", message);
    }
    pages.push(answer.body);
    return nextPage(url, /<([^<>]*)>[^,<]*;\s*rel="?next\b/i.exec(String(answer.headers["link"]))?.[1]);
  });
  return pages;
}

function fromModule(path: string, given: Options): Strategy {
  const { options, nodeBasename } = given;
  return lazyStrategy(async ({ self, logger, clock }) => {
    const loaded = await loadModule(path, options);
    if ("strategy" in loaded) return loaded.strategy;
    return poller(given, async (signal) => {
      const names = await loaded.discover({ self, logger, clock, signal, options });
      return { nodes: checkNames(names, `The result of the module ${path}`, nodeBasename) };
    });
  });
}

function poller(
  { pollingInterval: intervalMs, timeout: timeoutMs, path, file }: Options,
  discover: ReadNames,
): Strategy {
  return pollingStrategy({ intervalMs, timeoutMs, wanted: path ?? file, discover });
}

function invalid(name: string, message: string): Error {
  return optionInvalid("custom", name, message);
}
