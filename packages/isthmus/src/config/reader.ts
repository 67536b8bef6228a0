import { Cookie } from "@isthmus/dist-handshake";
import {
  dateProblem,
  dayOf,
  pemProblem,
  type Validity,
  validitiesIn,
} from "@isthmus/dist-handshake/internal";
import { epmdEnvironment } from "@isthmus/epmd-client";
import { isIsthmusError, type OptionPath, pathText } from "@isthmus/wire";
import { decodeText } from "@isthmus/wire/internal";
import * as v from "valibot";
import { type CookieSource, type cookieSchema, readCookie, resolvePath } from "./cookie.ts";
import { type ReadNamedFile, readNamedFile } from "./named-file.ts";
import { configInvalid } from "./problem.ts";
import { absent, isRecord, isShown, type secret } from "./schema-types.ts";
import { YamlSource } from "./yaml-source.ts";

/** Sources of values besides the file. */
export interface Sources extends CookieSource {
  /** Reads certificates and secrets. */
  readonly readFile: ReadNamedFile;
  readonly withoutSecrets: boolean;
}

/** Options of {@link readConfig}. */
export interface ReadConfigOptions {
  /** Path of the file, for messages; relative paths of other files start from its folder. */
  readonly file: string;
  /** The environment that variables are taken from. @default process.env */
  readonly env?: Sources["env"];
  /** Reads cookie files. @default Cookie.fromFile */
  readonly readCookieFile?: Sources["readCookieFile"];
  /** Reads certificates and secrets. @default from the file system */
  readonly readFile?: ReadNamedFile;
  /** Accepts secrets and certificates that are not there: to check a file where nothing runs. @default false */
  readonly withoutSecrets?: boolean;
}

/** A certificate that we show to others, and when it is valid. */
export interface OwnCertificate extends Validity {
  /** Its place in the file, such as `clusters.shop.tls.certificate`. */
  readonly key: string;
}

/** A certificate is renewed some weeks before it expires; one for a few days within its last fifth. */
const SOON_MS = 14 * 86_400_000;

/** What a file must be, and what is made of it. */
export interface ReadSteps<S extends v.GenericSchema, T> {
  readonly schema: S;
  /** Says that the file is for another command. */
  readonly misplaced: (raw: Readonly<Record<string, unknown>>) => string | undefined;
  /** Reads a file whose parts are all valid by themselves. What is wrong beyond that is added to the reader. */
  readonly read: (reader: ConfigReader, given: v.InferOutput<S>) => Promise<T>;
}

/**
 * Reads the text of a configuration file: first each part by itself, then what they name and how they fit together. So the second
 * step never sees a part that is missing or half valid.
 * @throws IsthmusError `CONFIG_INVALID` with every problem that the step has found
 */
export async function readConfig<S extends v.GenericSchema, T>(
  text: string,
  options: ReadConfigOptions,
  { schema, misplaced, read }: ReadSteps<S, T>,
): Promise<T> {
  const { file, env = process.env, withoutSecrets = false } = options;
  const yaml = new YamlSource(text, env, (path) => isShown(schema, path), withoutSecrets);
  const { readFile = readNamedFile } = options;
  const { readCookieFile = withoutSecrets ? (path) => Cookie.of(absent(path)) : Cookie.fromFile } = options;
  const reader = new ConfigReader(yaml, { file, env, readCookieFile, readFile, withoutSecrets });
  const raw = yaml.readable ? reader.raw() : undefined;
  const message = isRecord(raw) ? misplaced(raw) : undefined;
  if (message !== undefined) reader.add([], message);
  else if (raw !== undefined) {
    const result = v.safeParse(schema, raw);
    for (const issue of result.issues ?? []) reader.addIssue(issue);
    if (result.success && yaml.problems.length === 0) {
      const config = await read(reader, result.output);
      if (yaml.problems.length === 0) return config;
    }
  }
  throw configInvalid(file, yaml.problems, (problem) => yaml.show(problem));
}

/**
 * Reads what a configuration file names, and gathers the problems in its {@link YamlSource}. What cannot be read has a substitute, so
 * that everything else can be checked as well.
 */
export class ConfigReader {
  readonly yaml: YamlSource;
  /** The paths of the files that were read. */
  readonly files = new Set<string>();
  /** The certificates that we show to others. */
  readonly certificates: OwnCertificate[] = [];
  readonly #sources: Sources;

  constructor(yaml: YamlSource, sources: Sources) {
    this.yaml = yaml;
    const { readCookieFile, readFile } = sources;
    this.#sources = {
      ...sources,
      readCookieFile: this.#noting(readCookieFile),
      readFile: this.#noting(readFile),
    };
  }

  get withoutSecrets(): boolean {
    return this.#sources.withoutSecrets;
  }

  /** The value of the whole file. @returns undefined when it cannot be read */
  raw(): unknown {
    try {
      return this.yaml.value() ?? {};
    } catch {
      this.add([], "Aliases (*name) are nested too deeply. Write the values out.");
      return undefined;
    }
  }

  /** Reads the cookie at `path`. */
  cookie(given: v.InferOutput<typeof cookieSchema>, path: OptionPath): Cookie {
    const cookie = this.attempt(
      () => readCookie(given, this.#sources),
      (message) => this.add(path, `cannot be used. ${message}`),
    );
    return cookie ?? Cookie.of(absent(path));
  }

  /**
   * Reads the file in PEM that is named at `path`.
   * @param what `authorities` are certificates that others are verified with, a `certificate` is our own
   * @returns undefined without a name, or when the file cannot be used
   */
  pem(
    name: string | undefined,
    path: OptionPath,
    what: "certificate" | "authorities" | "private key" | "DH parameters",
  ): Buffer | undefined {
    const pem = name === undefined || this.withoutSecrets ? undefined : this.#read(name, false, path);
    if (pem === undefined) return undefined;
    const problem = pemProblem(pem, what === "authorities" ? "certificate" : what);
    if (problem !== undefined) {
      this.add(path, `cannot be used. The file ${this.path(name!)} ${problem}.`);
      return undefined;
    }
    if (what === "certificate" || what === "authorities") this.#checkDates(pem, path, what);
    return pem;
  }

  #checkDates(pem: Buffer, path: OptionPath, what: "certificate" | "authorities"): void {
    const all = validitiesIn(pem);
    const byEnd = all.toSorted((a, b) => a.to.getTime() - b.to.getTime());
    const isOwn = what === "certificate";
    const now = Date.now();
    const unusable = (link: Validity): boolean => dateProblem(link, now) !== undefined;
    // a chain needs each of its links; of several authorities one is enough
    const one = isOwn
      ? (all.find(unusable) ?? byEnd[0]!)
      : (byEnd.findLast((link) => !unusable(link)) ?? byEnd.at(-1)!);
    if (isOwn) this.certificates.push({ key: pathText(path), ...one });
    const left = one.to.getTime() - now;
    const isShort = left < SOON_MS && left < (one.to.getTime() - one.from.getTime()) / 5;
    const subject = isOwn && one !== all[0] ? "has an authority in its chain that " : "";
    const refused = typeof path.at(-1) === "number" ? "those whom it has signed" : "all others";
    const effect = isOwn ? "others refuse the bridge" : `the bridge refuses ${refused}`;
    const problem = dateProblem(one, now);
    if (problem !== undefined) this.warn(path, `${subject}${problem}: ${effect}. Renew it.`);
    else if (isShort) this.warn(path, `${subject}expires on ${dayOf(one.to)}: then ${effect}. Renew it.`);
  }

  /** Resolves a path, which may be relative to the folder of the configuration. */
  path(name: string): string {
    return resolvePath(name, this.#sources);
  }

  /** Reads the secret at `path`, or in the file that is named there. @returns undefined when none is given */
  secret(given: v.InferOutput<typeof secret> | undefined, path: OptionPath): string | undefined {
    if (given === undefined || typeof given === "string") return given;
    if (this.withoutSecrets) return absent(given.file);
    const read = this.#read(given.file, given.check_permissions ?? true, [...path, "file"]);
    if (read === undefined) return absent(given.file);
    const decoded = decodeText(read);
    const text = typeof decoded === "string" ? decoded.replace(/[\r\n ]+$/, "") : "";
    const problem =
      typeof decoded !== "string"
        ? `the file ${decoded.problem}`
        : text === "" || text.includes("\n")
          ? "the file must have exactly one line"
          : undefined;
    if (problem !== undefined) this.add([...path, "file"], `cannot be used: ${problem}.`);
    return text || absent(given.file);
  }

  /** Calls `run`. When it throws an IsthmusError, calls `failed` with the message, and returns undefined. */
  attempt<T>(run: () => T, failed: (message: string) => void): T | undefined {
    try {
      return run();
    } catch (error) {
      if (!isIsthmusError(error)) throw error;
      failed(error.message);
      return undefined;
    }
  }

  /** The port of epmd for clusters without one in the file. */
  epmdPort(): number {
    const port = this.attempt(
      () => epmdEnvironment({ ...this.#sources.env }).port,
      (message) => this.add([], message),
    );
    return port ?? 0;
  }

  /** Adds a problem of the value, or the key, at `path`, unless its variable is not set. */
  add(path: OptionPath, message: string, on: "key" | "value" = "value"): void {
    if (on === "value" && this.yaml.isUnresolved(path)) return;
    this.yaml.problems.push(this.yaml.problem(path, message, on));
  }

  /** Adds a problem that a schema has found. */
  addIssue({ type, expected, message, path: places }: v.BaseIssue<unknown>): void {
    const path = (places ?? []).map(({ key }) => key as string | number);
    const isKey = places?.at(-1)?.origin === "key";
    // a key that is missing is a problem of the map
    const place = type === "strict_object" && expected !== "never" ? path.slice(0, -1) : path;
    this.add(place, place.length === 0 ? `The file ${message}` : message, isKey ? "key" : "value");
  }

  /** Adds a warning about the value at `path`. */
  warn(path: OptionPath, message: string): void {
    this.yaml.warnings.push(this.yaml.problem(path, message));
  }

  #read(name: string, checkPermissions: boolean, path: OptionPath): Buffer | undefined {
    return this.attempt(
      () => this.#sources.readFile(this.path(name), { checkPermissions }),
      (message) => this.add(path, `cannot be used. ${message}`),
    );
  }

  /** The same function, which also adds the path to `files`. */
  #noting<Options, Content>(read: (path: string, options: Options) => Content) {
    return (path: string, options: Options): Content => {
      const content = read(path, options);
      this.files.add(path);
      return content;
    };
  }
}
