// Two bundles of the source in one process share no classes, just like two installed versions of the
// packages.
import { mkdtempSync, rmSync } from "node:fs";
import { createRequire } from "node:module";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import * as etf from "@isthmus/etf";
import { clientValues } from "@isthmus/etf/internal";
import { build } from "esbuild";
import * as fc from "fast-check";
import { afterAll, beforeAll, expect, it } from "vitest";
import { terms } from "../../etf/test/support/arbitraries.ts";
import * as client from "../src/index.ts";
import { startFake } from "./cluster.ts";

const folder = mkdtempSync(join(tmpdir(), "copies-"));
const other = {} as { client: typeof client; core: typeof import("@isthmus/core"); etf: typeof etf };
const { toTerm } = clientValues;
beforeAll(async () => {
  const outfile = join(folder, "other.cjs");
  const contents = ["client", "core", "etf"].map(
    (name) => `export * as ${name} from "../../${name}/src/index.ts";`,
  );
  await build({
    stdin: { contents: contents.join("\n"), resolveDir: fileURLToPath(new URL(".", import.meta.url)) },
    bundle: true,
    platform: "node",
    conditions: ["@isthmus/source"],
    external: ["@opentelemetry/api"],
    logLevel: "error",
    target: "node26",
    outfile,
  });
  Object.assign(other, createRequire(import.meta.url)(outfile));
});
afterAll(() => {
  rmSync(folder, { recursive: true });
  // Test files share their modules and globals.
  clientValues.toTerm = toTerm;
  globalThis[Symbol.for("@isthmus/client memory")].isMixed = false;
});

const source = (value: unknown) => etf.inspectTerm(client.toTerm(value), { syntax: "elixir" });

it("any term of another copy is encoded, compared and printed as our own", async () => {
  expect(other.etf.Atom).not.toBe(etf.Atom);
  const property = fc.property(terms(), (own) => {
    const foreign = other.etf.decode(etf.encode(own));
    expect(etf.encode(foreign)).toEqual(etf.encode(own));
    expect(etf.equals(foreign, own)).toBe(true);
    expect(etf.inspectTerm(foreign)).toBe(etf.inspectTerm(own));
  });
  await fc.assert(property, { seed: 39, numRuns: 200 });
});

it("values that another copy has made or received keep their types", () => {
  const { atom, tuple, keyword, struct, like, fromTerm } = other.client;
  const made = [
    tuple(atom("ok"), 1),
    keyword({ limit: 1 }),
    struct("Order", { id: 1 }),
    struct("Decimal", "1"),
  ];
  expect(source(made)).toBe("[{:ok, 1}, [{:limit, 1}], %Order{id: 1}, %Decimal{sign: 1, coef: 1, exp: 0}]");
  const text = "%{status: :open, lines: [{:a, 1.0}, {:b, 2.0}]}";
  const bytes = etf.encode(etf.parseTerm(text, { syntax: "elixir" }));
  const order = client.fromTerm(etf.decode(bytes)) as object;
  for (const value of [
    like(order, { ...order }),
    fromTerm(other.etf.decode(bytes)),
    fromTerm(etf.decode(bytes)),
  ])
    expect(source(value)).toBe(text);
  expect(other.etf.inspectTerm(other.client.toTerm(order), { syntax: "elixir" })).toBe(text);
});

it("pids, replies and errors pass between copies, and another copy's node is refused where it cannot work", async () => {
  const { fake, open } = await startFake();
  const { pid } = fake.serve("orders", {
    call: () => other.client.tuple(other.client.atom("error"), "full"),
  });
  const shop = await open();
  const foreignPid = other.etf.decode(etf.encode(pid));
  expect(`${await shop.node.call(foreignPid, other.etf.atom("get"))}`).toBe('{error, <<"full">>}');
  const error = await shop
    .server(foreignPid)
    .call(other.client.atom("get"))
    .then(other.client.ok)
    .catch((one) => one);
  expect(error).toBeInstanceOf(client.IsthmusError);
  expect(error.context.reason).toBe("full");
  expect(() => other.core.startPhoenixPubSub(fake, { name: "P" })).toThrow(
    "another version of @isthmus/core",
  );
});
