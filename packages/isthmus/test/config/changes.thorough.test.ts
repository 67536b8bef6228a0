import { Cookie } from "@isthmus/dist-handshake";
import { isIsthmusError } from "@isthmus/wire";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import {
  isMap,
  isPair,
  isScalar,
  isSeq,
  type Node,
  type Pair,
  parse,
  parseDocument,
  type Scalar,
} from "yaml";
import { type Certificates, makeCertificates } from "../../../../test/support/beam-certificates.ts";
import { isNightly } from "../../../../test/support/nightly.ts";
import { describeConfig } from "../../src/cli/describe.ts";
import { exitStatus } from "../../src/cli/exit-status.ts";
import { parseConfig } from "../../src/config/config.ts";
import type { ConfigProblem } from "../../src/config/problem.ts";
import { wholeSchema } from "../../src/config/schema.ts";
import { keysAt } from "../../src/config/shapes.ts";
import { wholeSchema as formSchema, parseFormConfig } from "../../src/form/config.ts";
import { DH_PARAMETERS, FORM, LEASES, POOL, RUN, WEB } from "./complete-files.ts";
import { listRisksAsWarnings } from "./support.ts";

// The complete files use every key, including the risky ones.
listRisksAsWarnings();

let made: Certificates;
beforeAll(() => {
  made = makeCertificates();
});
afterAll(() => made.remove());

const options = {
  file: "isthmus.yaml",
  env: {},
  readCookieFile: () => Cookie.of("a-long-cookie-of-20"),
  readFile: (path: string) => {
    if (path.endsWith("dh.pem")) return Buffer.from(DH_PARAMETERS);
    const { ca, key, cert } = made.tls.accept;
    const found = path.endsWith("ca.pem") ? ca : path.endsWith(".key") ? key : cert;
    return Buffer.from(path.endsWith("passphrase") ? "a-long-passphrase" : String(found));
  },
};

const complete = (lease: string): string => RUN.replace("${LEASE}", lease);
const read = {
  run: async (text: string) => void describeConfig(await parseConfig(text, options)),
  form: async (text: string) => void (await parseFormConfig(text, options)),
};

/** Whether a configuration is accepted. If it is refused, the message must be helpful. */
async function isTaken(command: keyof typeof read, text: string): Promise<boolean> {
  try {
    await read[command](text);
    return true;
  } catch (error) {
    if (!isIsthmusError(error))
      throw new Error(`This file ends with ${String(error)}:\n${text}`, { cause: error });
    expect(exitStatus(error.code)).toBe(3);
    const problems = error.context["problems"] as ConfigProblem[];
    expect(problems.length).toBeGreaterThan(0);
    for (const { line, key, message } of problems) {
      expect(line, message).toBeLessThanOrEqual(text.split("\n").length);
      expect(error.message).toContain(`isthmus.yaml:${line}:`);
      // the message must be our own, and say what to do
      expect(`${key} ${message}`).toMatch(/^\S* \S.*\w.*([.?")]|Run: .+)$/s);
      expect(message).not.toMatch(
        /undefined|\[object|NaN|Invalid (type|key|format|value)|Expected|^is not valid\. $/,
      );
    }
    return false;
  }
}

/** A number from 0 to `below`. */
type Random = (below: number) => number;

function numbers(seed: number): Random {
  let state = seed;
  return (below) => {
    state = (Math.imul(state, 1_664_525) + 1_013_904_223) >>> 0;
    return Math.floor((state / 2 ** 32) * below);
  };
}

const VALUES = [
  null,
  5,
  -1.5,
  true,
  "",
  " ",
  "text",
  "*",
  "a@b@c",
  [],
  {},
  [[]],
  [null],
  { x: { y: 1 } },
  "\u0001",
];

/** A range of the file, and the strings that can replace it. */
interface Place {
  readonly start: number;
  readonly end: number;
  readonly others: readonly string[];
}

/**
 * Lists the changes to a JSON file: each map or list item is removed, duplicated, misspelt, or given another
 * value.
 */
function placesIn(text: string, random: Random): Place[] {
  const found: Place[] = [];
  const visit = (node: unknown): void => {
    if (!isMap(node) && !isSeq(node)) return;
    for (const item of node.items as (Pair<Scalar, Node> | Node)[]) {
      const value = isPair(item) ? item.value! : item;
      const start = (isPair(item) ? item.key : item).range![0];
      const end = value.range![1];
      const key = isPair(item) ? String(item.key.value) : undefined;
      const written = text.slice(value.range![0], end);
      const other = JSON.stringify(VALUES[random(VALUES.length)]);
      const texts = isScalar(value) ? [JSON.stringify(misspelt(String(value.value))), other] : [other];
      const head = key === undefined ? "" : `${JSON.stringify(key)}: `;
      const others = [`${head}${written}, ${head}${written}`, ...texts.map((one) => head + one)];
      if (key !== undefined) others.push(`${JSON.stringify(misspelt(key))}: ${written}`);
      found.push({ start, end, others }, { start, end: end + Number(text[end] === ","), others: [""] });
      visit(value);
    }
  };
  visit(parseDocument(text).contents);
  return found;
}

/** `nmae` for `name`. */
function misspelt(word: string): string {
  const at = Math.floor(word.length / 2);
  return (
    word.slice(0, at - 1) +
    word
      .slice(at - 1, at + 1)
      .split("")
      .reverse()
      .join("") +
    word.slice(at + 1)
  );
}

const json = (text: string): string => JSON.stringify(parse(text), null, 1);
const files = [
  ["run", complete(LEASES[0])],
  ["form", FORM],
  ["run", WEB],
] as const;

it("refuses an admin socket whose path is too long", async () => {
  expect(await isTaken("run", `${POOL}admin: { socket: /${"a".repeat(100)} }`)).toBe(true);
  expect(await isTaken("run", `${POOL}admin: { socket: /${"a".repeat(110)} }`)).toBe(false);
});

describe("a complete file", () => {
  it.each([
    ...LEASES.map((lease) => ["run", complete(lease)] as const),
    ["run", POOL] as const,
    ...files.slice(1),
  ])("is taken: %s", async (command, text) => {
    await read[command](text);
  });

  it.each([
    ["run", wholeSchema, [...LEASES.map(complete), POOL, WEB]],
    ["form", formSchema, [FORM, FORM.replace("port: 9100", "epmd: { port: 4369 }")]],
  ] as const)("has every key: %s", (_command, schema, texts) => {
    const unused = new Map<string, Set<string>>();
    const visit = (value: unknown, path: readonly (string | number)[], place: string): void => {
      if (typeof value !== "object" || value === null) return;
      const known = keysAt(schema, path);
      const rest = unused.get(place) ?? new Set(known);
      unused.set(place, rest);
      for (const [key, one] of Object.entries(value)) {
        rest.delete(key);
        visit(
          one,
          [...path, Array.isArray(value) ? Number(key) : key],
          `${place}.${known.includes(key) ? key : "*"}`,
        );
      }
    };
    for (const text of texts) visit(parse(text), [], "");
    expect([...unused].filter(([, keys]) => keys.size > 0)).toEqual([]);
  });

  it.each(files)(
    "with any one change is accepted or refused with a message: %s",
    { timeout: 600_000 },
    async (command, yaml) => {
      const text = json(yaml);
      const places = placesIn(text, numbers(1)).filter((_, i) => isNightly || i % 4 === 0);
      const changes = places.flatMap(({ start, end, others }) =>
        others.map((other) => text.slice(0, start) + other + text.slice(end)),
      );
      let taken = 0;
      for (const changed of changes) taken += Number(await isTaken(command, changed));
      expect(taken).toBeGreaterThan(changes.length / 10);
      expect(taken).toBeLessThan(changes.length / 2);
    },
  );

  it.each(files)("with any two changes is accepted or refused with a message: %s", async (command, yaml) => {
    const text = json(yaml);
    const random = numbers(2);
    const places = placesIn(text, random);
    for (let i = 0; i < (isNightly ? 1000 : 200);) {
      const [one, other] = [0, 1].map(() => places[random(places.length)]!).sort((a, b) => a.start - b.start);
      if (one!.end > other!.start) continue;
      const [first, second] = [one!, other!].map(({ others }) => others[random(others.length)]!);
      const between = text.slice(one!.end, other!.start);
      await isTaken(command, text.slice(0, one!.start) + first + between + second + text.slice(other!.end));
      i++;
    }
  });
});
