// What a caller can make the bridge do with a context. Both ends are raw peers, so they need not keep to the
// protocol. test/beam/call-context.test.ts has the real ones.
import { atom, encode, inspectTerm, type Term, Tuple, tuple } from "@isthmus/etf";
import * as fc from "fast-check";
import { describe, expect, it, onTestFinished, vi } from "vitest";
import { startRiskyClusters } from "../../../../test/support/risky-bridges.ts";
import { announcements, stillTrue } from "../../src/pool/announcements.ts";
import { stateOf } from "../../src/router/state-of.ts";

const OP = { SPAWN: 29, SPAWNED: 31 };
const [API, MONITOR, INFINITY] = [atom("api"), atom("monitor"), atom("infinity")];
const KEYS = ["request_id", "tenant"];
const where = { from: "shop", to: "billing", nodes: ["server@billing"] };
const ROUTES = [
  { ...where, function: "api:keyed/1", context: KEYS },
  { ...where, function: "api:timed/1", context: [] },
  { ...where, function: "api:plain/1" },
];
const shown = (term: Term): string => inspectTerm(term, { compact: true });
const option = (time: Term, pairs: Term): Term => tuple(atom("isthmus"), tuple(time, pairs));
const TENANT = option(5000, [tuple("tenant", "acme"), tuple("token", "secret")]);

async function start(more = {}) {
  const clusters = await startRiskyClusters({ clusters: { shop: [], billing: [] }, routes: ROUTES, ...more });
  onTestFinished(() => clusters.close());
  const [caller, server] = [await clusters.raw("shop", "caller"), await clusters.raw("billing", "server")];
  // Only a BEAM gets the wrapper, and a raw peer does not claim to be one.
  const connection = clusters.bridge.node("billing").connection(atom("server@billing"));
  Object.assign(connection, { isBeam: true });
  let last = 0;

  const send = (name: string, options: Term[], isCast = false) => {
    const [ref, me] = [caller.reference(++last, 0, 0), caller.pid(1)];
    const args = [API, atom(name), [last]];
    const mfa = tuple(atom("erpc"), atom(isCast ? "execute_cast" : "execute_call"), isCast ? 3 : 4);
    const body = isCast ? args : [caller.reference(last, 1, 0), ...args];
    caller.send(tuple(OP.SPAWN, ref, me, me, mfa, [MONITOR, ...options]), encode(body));
  };
  const isOurs = ({ control }) =>
    control.elements[0] === OP.SPAWN && control.elements[4].elements[0] === atom("erpc");
  const next = async () => {
    const { control, body } = await server.next((one) => isOurs(one) && /api/.test(shown(one.body)));
    server.send(tuple(OP.SPAWNED, control.elements[1], control.elements[2], 0, atom("notsup")));
    return { options: control.elements[5], args: body.slice(-3) };
  };
  /** @returns what the server gets, or undefined if the request does not cross */
  const cross = async (name: string, options: Term[], isCast = false) => {
    send(name, options, isCast);
    send("plain", []);
    const first = await next();
    if (shown(first.args) === shown([API, atom("plain"), [last]])) return undefined;
    await next();
    return first;
  };
  return { clusters, caller, connection, send, next, cross };
}

/** The deadline and the pairs inside the wrapper, and the request that it would run. */
function unwrap({ args }) {
  expect(args.slice(0, 2)).toEqual([atom("isthmus_call"), atom("run")]);
  const [[time, pairs], request] = [args[2][0].elements, args[2][1]];
  return { time, pairs: pairs.map(({ elements }) => elements), called: request.slice(-3, -1) };
}

describe.each([
  ["a trusted caller", {}, /^[^\p{C}\p{Zl}\p{Zp}]+$/u],
  ["an untrusted caller", { untrusted: { shop: {} } }, /^[!-~]+$/],
  ["full trust", { pairs: [{ clusters: ["shop", "billing"], trust: "full" }] }, /^[^\p{C}\p{Zl}\p{Zp}]+$/u],
])("whatever %s sends as its context", (_, more, safe) => {
  const odd = fc.constantFrom(
    "\n",
    "\r",
    " ",
    "\u001b[2J",
    "\u202e",
    "\u2028",
    "\u0085",
    "\0",
    "é",
    "x".repeat(250),
  );
  const text = fc
    .array(fc.oneof(odd, { arbitrary: fc.stringMatching(/^[a-z0-9=-]{1,8}$/), weight: 3 }), { maxLength: 3 })
    .map((parts) => parts.join(""));
  const strange = fc.constantFrom<Term>(
    7,
    atom("nil"),
    [],
    tuple(),
    Buffer.of(0xff),
    Buffer.of(0xed, 0xa0, 0x80),
  );
  const key = fc.constantFrom<Term>(...KEYS, ...KEYS, "token", "Tenant", "tenant\0", "pid", atom("tenant"));
  const pair = fc
    .tuple(key, fc.oneof({ arbitrary: text, weight: 8 }, strange))
    .map((parts) => tuple(...parts));
  const pairs = fc.array(fc.oneof({ arbitrary: pair, weight: 20 }, strange), { maxLength: 3 });
  const time = fc.oneof(
    { arbitrary: fc.constantFrom<Term>(5000, INFINITY), weight: 8 },
    fc.constantFrom<Term>(0, -1, 2 ** 32, "1"),
  );
  const options = fc.array(
    fc.tuple(time, pairs).map((parts) => option(...parts)),
    { minLength: 1, maxLength: 2 },
  );

  it("only listed keys with harmless values cross, around an exported function", async () => {
    const { cross } = await start(more);
    const name = fc.constantFrom("keyed", "keyed", "keyed", "timed", "plain", "hidden");
    let values = 0;
    const property = fc.property(name, options, fc.boolean(), async (called, given, isCast) => {
      const crossed = await cross(called, given, isCast);
      if (crossed === undefined) {
        if (!isCast) expect(called).not.toBe("plain");
        return;
      }

      expect(called).not.toBe("hidden");
      expect(crossed.options.filter((one) => one instanceof Tuple)).toEqual([]);
      if (called === "plain") return void expect(crossed.args.slice(0, 2)).toEqual([API, atom("plain")]);

      const inside = unwrap(crossed);
      expect(inside.called).toEqual([API, atom(called)]);
      for (const [key, value] of inside.pairs) {
        expect(called === "keyed" ? KEYS : []).toContain(`${key}`);
        expect(new TextDecoder("utf-8", { fatal: true }).decode(value)).toMatch(safe);
        expect(value.length).toBeLessThanOrEqual(256);
        values++;
      }
    });
    await fc.assert(property, { numRuns: 800 });
    expect(values).toBeGreaterThan(10);
  });
});

it("names the key of a bad value, and never the value", async () => {
  const { clusters, cross } = await start();
  expect(await cross("keyed", [option(5000, [tuple("tenant", "a\nsecret")])])).toBeUndefined();
  expect(clusters.denied).toMatchObject([{ reason: expect.stringContaining("the context's tenant") }]);
  expect(JSON.stringify(clusters.denied)).not.toContain("secret");
});

it("a bad value under a key that the route does not list denies nothing", async () => {
  const { cross } = await start();
  expect(unwrap(await cross("timed", [option(INFINITY, [tuple("tenant", "")])]))).toMatchObject({
    time: INFINITY,
    pairs: [],
  });
});

describe("a request that waits in the bridge", () => {
  async function held(timeLeft: number, waitMs: number) {
    const scene = await start();
    const released = Promise.withResolvers<void>();
    const asked = vi
      .spyOn(stateOf(scene.connection).system, "learnUser")
      .mockReturnValueOnce(released.promise);
    scene.send("keyed", [option(timeLeft, [tuple("tenant", "acme")])]);
    await expect.poll(() => asked).toHaveBeenCalled();
    await new Promise((resolve) => setTimeout(resolve, waitMs));
    return { ...scene, release: released.resolve };
  }

  it("has that much less time left", async () => {
    const { next, release } = await held(600_000, 60);
    release();
    expect(unwrap(await next()).time).toBeLessThanOrEqual(600_000 - 50);
  });

  it("is not sent once its time is up, and counts as dropped", async () => {
    const { clusters, caller, cross, release } = await held(20, 60);
    release();
    const { control } = await caller.next((one) => one.control.elements[0] === OP.SPAWNED);
    expect(control.elements[4]).toBe(atom("timeout"));
    expect(unwrap(await cross("timed", [TENANT])).called).toEqual([API, atom("timed")]);
    expect(clusters.bridge.status().causes).toMatchObject([{ kind: "dropped", reason: /time ran out/ }]);
  });

  it("loses a key that a reload has removed meanwhile", async () => {
    const { clusters, next, release } = await held(600_000, 0);
    await clusters.bridge.reload({
      routes: [{ ...ROUTES[0], context: ["request_id"] }],
    });
    release();
    expect(unwrap(await next()).pairs).toEqual([]);
  });
});

it("announces its keys and their functions before anything else changes", async () => {
  const { clusters } = await start();
  const router = clusters.bridge.router("shop");
  expect(stillTrue([], announcements(router, router.routes.served())).map(shown)).toEqual([
    '{isthmus,context,<<"request_id">>}',
    '{isthmus,context,<<"tenant">>}',
    "{isthmus,context,api,keyed}",
    "{isthmus,context,api,timed}",
  ]);
});

it.each([
  ["a key of the logger", [{ ...ROUTES[0], context: ["crash_reason"] }], /context\[0\] must be a name/],
  ["a header's name", [{ ...ROUTES[0], context: ["x-request-id"] }], /context\[0\] must be a name/],
  ["a server", [{ ...where, name: "orders", context: [] }], /applies only to functions/],
  ["a standby without it", [ROUTES[0], { ...where, function: "api:keyed/1", priority: 2 }], /same context/],
  ["a route to the wrapper", [{ ...where, function: "isthmus_call:run/2" }], /isthmus_call/],
])("refuses a context for %s", async (_, routes, message) => {
  await expect(start({ routes })).rejects.toThrow(message);
});

it("refuses a request with more spawn options than it will read", async () => {
  const { cross } = await start({ untrusted: { shop: {} } });
  const options = (count) => Array.from({ length: count }, (_, i) => atom(`option${i}`));
  expect(await cross("plain", options(1000))).toBeDefined();
  expect(await cross("plain", options(1024))).toBeUndefined();
});
