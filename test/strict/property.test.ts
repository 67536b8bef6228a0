// Sends random and mutated signals of every kind through a strict bridge without its second guard. A real
// BEAM judges what arrives (test/erlang/isthmus_strict_judge.erl). ISTHMUS_STRICT_SIGNALS and
// ISTHMUS_FIRST_SEED make a longer or another run. The last tests do the same for what a function returns or
// fails with.
import "./other-guards-off.ts";
import { phoenixPubSub } from "@isthmus/bridge";
import { expect, it, onTestFinished } from "vitest";
import { Clusters } from "../support/group-clusters.ts";
import { availableRows, type OtpRelease } from "../support/peers.ts";
import { RandomTerms } from "../support/random-terms.ts";
import {
  atom,
  binary,
  connectRaw,
  elements,
  int,
  list,
  map,
  NIL,
  type RawPeer,
  ref,
  split,
  tuple,
} from "../support/raw-peer.ts";

const SIGNALS = Number(process.env["ISTHMUS_STRICT_SIGNALS"] ?? 12_000);
const SEED = Number(process.env["ISTHMUS_FIRST_SEED"] ?? 1);
const ROUND = 40;
const WORKER = "Elixir.App.PubSub.Adapter";
const RESULTS = "isthmus_strict_results";
const MONITOR = list([atom("monitor")]);
const structs = ["Listed"];

/** The pids and references of the judged cluster that the attacker has been given. */
interface Known {
  readonly hidden: Buffer;
  readonly alias: Buffer;
  readonly member: Buffer;
  readonly caller: Buffer;
  /** The references of the open call, of the call before it, and of the open call's monitor. */
  readonly open: Buffer;
  readonly closed: Buffer;
  readonly monitor: Buffer;
}

/** Sends one signal that `random` chooses. */
function attack(peer: RawPeer, random: RandomTerms, known: Known): void {
  const me = peer.pid(1);
  const one = (...choices: (() => Buffer)[]): Buffer => random.pick(choices)();
  const name = (...names: string[]): Buffer => atom(random.pick(names));
  const own = (): Buffer => ref(peer.name, peer.creation, [random.below(1 << 18), random.random(), 1]);
  const pid = (): Buffer => random.pick([me, me, me, me, known.hidden, known.caller]);
  const reference = (): Buffer =>
    random.once(4) ? random.pick([known.alias, known.open, known.closed]) : own();
  const any = (): Buffer => {
    random.clear();
    random.some();
    return Buffer.from(random.bytes.subarray(0, random.at));
  };
  const struct = (): Buffer =>
    map([
      [atom("calendar"), name("Elixir.Calendar.ISO", "os")],
      // The second spelling of the key is Latin-1.
      [
        random.pick([atom("__struct__"), Buffer.from("s\x0a__struct__", "latin1")]),
        name("Elixir.Listed", "Elixir.Date", "Elixir.File.Stream"),
      ],
      [value(), value()],
    ]);
  const value = (): Buffer =>
    one(
      any,
      any,
      any,
      any,
      any,
      any,
      struct,
      () => list([any()], value()),
      () => tuple(any(), value()),
    );
  const aliased = (inner: Buffer): Buffer => list([atom("alias")], inner);
  const tag = (of = reference): Buffer =>
    one(
      of,
      () => aliased(of()),
      () => aliased(of()),
      () => list([aliased(reference())], of()),
      () => tuple(of(), any()),
      any,
    );
  const from = (): Buffer => (random.once(10) ? any() : tuple(pid(), tag()));
  const call = (): Buffer => tuple(atom("$gen_call"), from(), value());
  const cast = (): Buffer => tuple(atom("$gen_cast"), value());
  const answer = (): Buffer =>
    tuple(
      tag(() => (random.once(4) ? reference() : known.open)),
      value(),
    );
  const message = (): Buffer =>
    one(
      call,
      cast,
      answer,
      value,
      value,
      () =>
        tuple(
          name("system", "EXIT", "$gen_producer", "$more", "io_reply"),
          one(from, pid, reference),
          value(),
        ),
      () => tuple(atom("DOWN"), reference(), atom("process"), pid(), value()),
      () => tuple(atom("io_request"), pid(), reference(), value()),
      () =>
        tuple(
          one(pid, () => atom("rex")),
          value(),
        ),
    );
  const broadcast = (): Buffer =>
    tuple(
      atom("forward_to_local"),
      binary(random.once(4) ? "other" : "allowed"),
      message(),
      name("Elixir.Phoenix.PubSub", "Elixir.Phoenix.PubSub", "Elixir.Phoenix.Channel.Server"),
    );
  const mfa = (): Buffer[] => [
    atom("isthmus_strict_judge"),
    name("exported", "exported", "private"),
    list([value()]),
  ];
  const stream = (): Buffer[] => [
    atom("isthmus_stream"),
    name("run", "run", "run", "open"),
    list([one(reference, own, pid), ...(random.once(8) ? stream() : mfa())]),
  ];
  const called = (): Buffer[] => (random.once(3) ? stream() : mfa());
  const target = (): Buffer => random.pick([known.hidden, known.member, known.caller]);
  const toName = (to: string): Buffer => tuple(int(6), me, atom(""), atom(to));
  const spawn = (module: string, name: string, arity: number, options?: Buffer): Buffer =>
    tuple(
      int(29),
      own(),
      me,
      pid(),
      tuple(atom(module), atom(name), int(arity)),
      options ?? random.pick([NIL, list([atom("link")]), MONITOR]),
    );

  const [control, body] = random.pick<() => [Buffer, Buffer?]>([
    () => [toName("server"), one(call, cast, message)],
    () => [toName(random.pick(["server", "hidden", "caller", "init"])), one(message, broadcast)],
    () => [toName(WORKER), one(broadcast, broadcast, message)],
    () => [tuple(int(22), me, target()), one(message, broadcast)],
    () => [tuple(int(2), atom(""), target()), message()],
    () => [tuple(int(33), me, random.pick([known.alias, known.closed])), one(answer, message)],
    () =>
      random.once(4) ? [tuple(int(33), me, known.open), one(answer, message)] : [toName("server"), call()],
    () => [
      toName("rex"),
      tuple(atom("$gen_call"), from(), tuple(name("call", "block_call"), ...called(), pid())),
    ],
    () => [
      toName("rex"),
      tuple(
        one(pid, () => atom("$gen_cast")),
        tuple(name("call", "cast"), ...called(), pid()),
      ),
    ],
    () => [spawn("erpc", "execute_call", 4), list([reference(), ...called()])],
    () => [spawn("erpc", "execute_call", 4, MONITOR), list([own(), ...stream()])],
    () => [spawn("erpc", "execute_cast", 3), list(called())],
    () => [spawn("isthmus_strict_judge", random.pick(["exported", "private"]), 1), list([value()])],
    () => [tuple(int(random.pick([1, 7])), me, target())], // a link or a new group leader
    () => [tuple(int(19), me, random.pick([known.hidden, atom("hidden")]), own())],
    () => [tuple(int(random.pick([24, 26])), me, target()), value()], // an exit signal, with and without a link
    () => [
      tuple(
        int(28),
        atom("attacker"),
        random.pick([known.hidden, known.caller]),
        random.once(8) ? known.monitor : reference(),
      ),
      value(),
    ],
  ])();
  if (body === undefined || !random.once(5)) {
    peer.send(control, body);
    return;
  }
  random.clear();
  random.raw(body);
  random.mutate(1);
  peer.send(control, Buffer.from(random.bytes.subarray(0, random.at)));
}

it.each(availableRows([[25], [29]]))(
  "only the allowed forms arrive on OTP %d, and no unexported process gets a signal",
  async (otp) => {
    const clusters = new Clusters();
    onTestFinished(() => clusters.stop());
    const judge = await clusters.beam("billing", otp);
    await judge.eval("isthmus_strict_judge:start({attacker, 'bridge@127.0.0.1'})");
    const way = { from: "shop", to: "billing", structs };
    const bridge = await clusters.bridge(["shop", "billing"], {
      routes: [
        { ...way, name: "server", nodes: [judge.node] },
        { ...way, function: "isthmus_strict_judge:exported/1", nodes: [judge.node] } as never,
        { from: "billing", to: "shop", name: "attacker", nodes: ["raw*"] },
      ],
      groups: [
        { ...way, groups: ["team"] },
        phoenixPubSub({ ...way, name: "App.PubSub", topics: ["allowed"] }),
      ],
    });
    const { port } = bridge.status().clusters.find(({ id }) => id === "shop")!;
    const peer = await connectRaw({
      port: port!,
      name: "raw@127.0.0.1",
      peer: "bridge@127.0.0.1",
      cookie: "cookie_of_shop",
    });
    onTestFinished(() => peer.end());
    await expect.poll(() => bridge.status().groups.map(({ members }) => members)).toEqual([1, 1]);
    await judge.eval("caller ! {start, persistent_term:get(hidden_alias)}");

    const random = new RandomTerms(
      4_000_000,
      { me: peer.pid(1), judge: peer.pid(2), alias: peer.pid(2) },
      false,
    );
    let closed: Buffer | undefined;
    for (let round = 0; round * ROUND < SIGNALS; round++) {
      const request = split(
        await peer.take((frame) => frame.includes("$gen_call") && frame.includes("attacker")),
      ).body!;
      const [, from, given] = elements(request);
      const [[caller, tag], [hidden, alias, member]] = [elements(from!), elements(given!)];
      const open = tag!.subarray(5 + atom("alias").length);
      const known = { hidden, alias, member, caller, open, monitor: open, closed: closed ?? alias } as Known;
      random.known = { me: peer.pid(1), judge: known.hidden, alias: known.alias };
      peer.received.length = 0;
      for (let i = 0; i < ROUND; i++) {
        random.seed(SEED, round * ROUND + i);
        attack(peer, random, known);
      }
      peer.send(tuple(int(33), peer.pid(1), open), tuple(tag!, atom("next")));
      closed = open;
    }
    const last = ref(peer.name, peer.creation, [7, 7, 7]);
    peer.send(
      tuple(int(6), peer.pid(1), atom(""), atom("server")),
      tuple(atom("$gen_call"), tuple(peer.pid(1), last), atom("last")),
    );
    await peer.take((frame) => frame.includes(last));

    await judge.eval("{Counts, Wrong} = isthmus_strict_judge:report(), ok");
    expect(await judge.eval("Wrong")).toBe("[]");
    expect(await judge.eval("[Kind || {Kind, Count} <- Counts, Count > 20]")).toBe(
      "[answer,broadcast,call,cast,down,function,stream]",
    );
  },
);

/** Exports the functions of test/erlang/isthmus_strict_results.erl from billing to the shop. */
async function startResults(otp: OtpRelease) {
  const clusters = new Clusters();
  onTestFinished(() => clusters.stop());
  const [shop, billing] = await Promise.all([clusters.beam("shop", otp), clusters.beam("billing", otp)]);
  const routes = ["with_funs", "fail"].map((name) => ({
    from: "shop",
    to: "billing",
    function: `${RESULTS}:${name}/1`,
    nodes: [billing.node],
  }));
  await clusters.bridge(["shop", "billing"], { routes: routes as never });

  const check = (name: string, count: number) =>
    shop.eval(`${RESULTS}:${name}('bridge@127.0.0.1', lists:seq(${SEED}, ${SEED + count - 1}))`, {
      timeoutMs: 240_000,
    });
  return { billing, check };
}

it.each(availableRows([[25], [29]]))(
  "an answer loses only its funs on OTP %d, and no two of its keys become equal",
  async (otp) => {
    const { check } = await startResults(otp);
    expect(await check("wrong_answers", 150)).toBe("[]");
  },
);

it.each(availableRows([[25], [29]]))(
  "a large failure reaches only its own node's log on OTP %d, with at most 10 MB",
  async (otp) => {
    const { billing, check } = await startResults(otp);
    await billing.eval(`${RESULTS}:watch_log()`);

    // A route reports this many failures at once.
    expect(await check("wrong_failures", 20)).toBe("[]");
    await expect.poll(() => billing.eval(`length(${RESULTS}:reports())`), { timeout: 240_000 }).toBe("20");
    expect(await billing.eval(`[Size || {_, Size} <- ${RESULTS}:reports(), Size > 10000000]`)).toBe("[]");
    expect(await billing.eval(`lists:keymember(whole, 1, ${RESULTS}:reports())`)).toBe("true");
  },
  300_000,
);
