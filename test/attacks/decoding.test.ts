// A BEAM closes the connection to a node whose bytes it cannot read, and some bytes stop it. So the bridge
// sends only what its receiver can read; a sender of anything else harms itself at most.
import type { PolicyRule } from "@isthmus/bridge";
import { expect, it } from "vitest";
import { FUNS } from "../support/open-pids.ts";
import {
  atom,
  binary,
  int,
  list,
  map,
  NIL,
  pid,
  port,
  type RawPeer,
  ref,
  tuple,
  u16,
  u32,
} from "../support/raw-peer.ts";
import { type Arena, type ArenaOptions, call, eachArena, ORDERS, SINK, until } from "./arena.ts";

const raw = (...bytes: number[]): Buffer => Buffer.from(bytes);
const join = (...parts: Buffer[]): Buffer => Buffer.concat(parts);
const nested = (depth: number, open: Buffer, inner: Buffer, close = raw()): Buffer =>
  join(Buffer.alloc(depth * open.length, open), inner, Buffer.alloc(depth * close.length, close));

/** A fun of `erl_eval` or another module. */
function fun(creator: Buffer, free: readonly Buffer[], arity = 0): Buffer {
  const rest = join(
    raw(arity),
    Buffer.alloc(16),
    u32(1),
    u32(free.length),
    atom("lists"),
    int(1),
    int(1),
    creator,
    ...free,
  );
  return join(raw(112), u32(rest.length + 4), rest);
}

const ZERO = raw(70, 0, 0, 0, 0, 0, 0, 0, 0);
const NEGATIVE_ZERO = raw(70, 128, 0, 0, 0, 0, 0, 0, 0);

/**
 * Terms that some release cannot read, or that no BEAM writes. `node` and `creation` are those of proxy pids.
 */
const TERMS: Readonly<Record<string, (node: string, creation: number) => Buffer>> = {
  "a port with an impossible number": (node, creation) => port(node, 2n ** 60n, creation),
  "a pid with an impossible number": (node, creation) => pid(node, 2 ** 32 - 1, 2 ** 32 - 1, creation),
  "a pid of creation 0": (node) => pid(node, 5, 0, 0),
  "a pid of a node that no one knows": () => pid("no one@nowhere", 5, 0, 3),
  "a pid of a node without a host": () => pid("nowhere", 5, 0, 3),
  "an old pid": (node) => join(raw(103), atom(node), u32(5), u32(0), raw(255)),
  "a reference of impossible words": (node, creation) => ref(node, creation, Array(5).fill(2 ** 32 - 1)),
  "a reference without words": (node, creation) => ref(node, creation, []),
  "a reference of 6 words": (node, creation) => ref(node, creation, [1, 2, 3, 4, 5, 6]),
  "an integer of 600 KB": () => join(raw(111), u32(600_000), raw(0), Buffer.alloc(600_000, 1)),
  "an integer that is 0 in 9 bytes": () => join(raw(110, 9, 0), Buffer.alloc(9)),
  "a negative 0": () => raw(110, 0, 1),
  "a fun with 256 captured values": (node, creation) =>
    fun(pid(node, 5, 0, creation), Array(256).fill(int(1))),
  "a fun whose creator is no pid": () => fun(atom("me"), []),
  "a fun that is shorter than it says": (node, creation) =>
    join(fun(pid(node, 5, 0, creation), []).fill(0, 1, 5), NIL),
  "fun M:F/300": () => join(raw(113), atom("lists"), atom("map"), int(300)),
  "fun M:F/-1": () => join(raw(113), atom("lists"), atom("map"), int(-1)),
  "fun 1:2/3": () => join(raw(113), int(1), int(2), int(3)),
  "an atom of 256 characters": () => join(raw(118), u16(256), Buffer.alloc(256, "a")),
  "an atom that is no UTF-8": () => raw(119, 2, 0xc3, 0x28),
  "an atom with a surrogate": () => raw(119, 3, 0xed, 0xa0, 0x80),
  "not a number": () => raw(70, 0x7f, 0xf8, 0, 0, 0, 0, 0, 0),
  "an infinite number": () => raw(70, 0x7f, 0xf0, 0, 0, 0, 0, 0, 0),
  "a number that is text": () => join(raw(99), Buffer.from("1.5e999".padEnd(31, "\0"))),
  "a map with the same key twice": () =>
    map([
      [int(1), int(1)],
      [int(1), int(2)],
    ]),
  "a map whose keys are the same in two spellings": () =>
    map([
      [atom("a"), int(1)],
      [raw(100, 0, 1, 97), int(2)],
    ]),
  // before OTP 27 they are one key
  "a map with 0.0 and -0.0": () =>
    map([
      [ZERO, int(1)],
      [NEGATIVE_ZERO, int(2)],
    ]),
  "a map of 40 keys, among them [0.0] and [-0.0]": () =>
    map(
      [list([ZERO]), list([NEGATIVE_ZERO]), ...Array.from({ length: 38 }, (_, i) => int(i))].map((key) => [
        key,
        NIL,
      ]),
    ),
  "a key with 0.0 and -0.0 in a map": () =>
    map([
      [
        map([
          [ZERO, NIL],
          [NEGATIVE_ZERO, NIL],
        ]),
        NIL,
      ],
    ]),
  "a bit string of 0 bytes and 3 bits": () => raw(77, 0, 0, 0, 0, 3),
  "a bit string of 9 bits in a byte": () => raw(77, 0, 0, 0, 1, 9, 255),
  "an improper list": () => list([int(1)], int(2)),
  "a list of 4 billion elements": () => join(raw(108), u32(2 ** 32 - 1), int(1)),
  "a tuple of 4 billion elements": () => join(raw(105), u32(2 ** 32 - 1), int(1)),
  "a binary of 4 GB": () => join(raw(109), u32(2 ** 32 - 1), int(1)),
  "lists in lists, 300,000 deep": () => nested(300_000, raw(108, 0, 0, 0, 1), NIL, NIL),
  "tails in tails, 300,000 deep": () => nested(300_000, raw(108, 0, 0, 0, 0), NIL),
  "tuples in tuples, 300,000 deep": () => nested(300_000, raw(104, 1), NIL),
  "maps in maps, 30,000 deep": () => nested(30_000, join(raw(116, 0, 0, 0, 1), int(1)), NIL),
  "maps as keys of maps, 3,000 deep": () => nested(3_000, raw(116, 0, 0, 0, 1), NIL, int(1)),
  "an atom of a cache that there is not": () => raw(82, 0),
  "a record": () => join(raw(67), u32(0), raw(1), atom("m"), atom("r")),
  "a term of the local node": () => join(raw(121), Buffer.alloc(8), NIL),
  "an unknown tag": () => raw(200, 1, 2, 3),
  "a term and another one": () => join(atom("one"), atom("two")),
};

const TRUST = [{ clusters: ["a", "b"], trust: "full" }] as const;
const KINDS: Readonly<Record<string, ArenaOptions>> = {
  "OTP 25": { otp: 25 },
  "OTP 27": { otp: 27 },
  "OTP 29": { otp: 29 },
  "OTP 29 to 25": { otp: 29, otpTarget: 25 },
  "through a trunk": { otp: 29, otpTarget: 27, trunk: true },
  // clusters that trust each other may do anything, but do not harm each other by accident
  "OTP 27, trusted": { otp: 27, bridge: { pairs: TRUST } },
  "OTP 25, trusted and mirrored": { otp: 25, bridge: { pairs: TRUST, mirrors: [{ from: "a", to: "b" }] } },
};

/**
 * Sends, and waits until `sink` has read that and what came after it, unless the peer has been thrown out.
 */
async function deliver(
  arena: Arena,
  peer: RawPeer,
  control: Buffer,
  body?: Buffer,
  token?: Buffer,
): Promise<void> {
  peer.send(control, body, token);
  peer.send(tuple(int(6), peer.pid(1), atom(""), atom("sink")), atom("last"));
  const last = async () =>
    (await arena.target.eval("lists:member(last, isthmus_probe:collected(sink))")) === "true";
  await until(async () => !peer.open || (await last()), "the last message has come", 10_000);
  await arena.attacker.eval(`gen_server:call(${ORDERS}, {add, 1, 1})`);
  await arena.target.eval("isthmus_probe:forget(sink)");
}

/** Malformed trace tokens, and a good one. */
const TOKENS: Readonly<Record<string, (me: Buffer) => Buffer>> = {
  "an integer": () => int(18),
  "an atom": () => atom("token"),
  "an empty list": () => NIL,
  "an empty tuple": () => tuple(),
  "4 elements": (me) => tuple(int(0), int(1), int(0), me),
  "6 elements": (me) => tuple(int(0), int(1), int(0), me, int(0), int(0)),
  "flags that are no number": (me) => tuple(atom("x"), int(1), int(0), me, int(0)),
  "a serial that is no number": (me) => tuple(int(0), int(1), atom("x"), me, atom("x")),
  "a large serial": (me) => tuple(int(0), int(1), int(2n ** 70n), me, int(2n ** 70n)),
  "a sender that is no pid": () => tuple(int(0), int(1), int(0), atom("me"), int(0)),
  "a label that cannot be read": (me) => tuple(int(0), raw(82, 0), int(0), me, int(0)),
  "a long label": (me) => tuple(int(0), binary(Buffer.alloc(100_000)), int(0), me, int(0)),
  "a token": (me) => tuple(int(2), int(7), int(0), me, int(0)),
};

eachArena(KINDS, (arena) => {
  const connect = async () => {
    const peer = await arena().raw({ declinesLookup: true });
    const { answer, from } = await call(peer, tuple(atom("whereis"), atom("sink")));
    // a pid: its node's name, twelve bytes of numbers, the last four its creation
    const node = from.toString("latin1", 3, from.length - 12);
    return { peer, me: peer.pid(1), sink: answer, node, creation: from.readUInt32BE(from.length - 4) };
  };

  it.each(Object.entries(TERMS))("a message with %s", async (_name, make) => {
    const { peer, me, node, creation } = await connect();
    const control = tuple(int(6), me, atom(""), atom("sink"));
    await deliver(arena(), peer, control, tuple(atom("look"), make(node, creation)));
    // a bad message is lost, but not the connection
    expect(peer.open).toBe(true);
    await peer.end();
  });

  it("references and pids that were handed out, with other numbers", async () => {
    await arena().target.eval(`gen_server:cast(${ORDERS}, {note, make_ref()})`);
    const notes = () => arena().attacker.eval("gen_server:call(orders, notes)");
    await until(async () => (await notes()) !== "[]", "the reference has come");
    await arena().attacker.eval(`[Ref] = gen_server:call(orders, notes), gen_server:call(orders, forget),
      <<131,90,_:16,119,L,Node:L/binary,Creation:32,W1:32,W2:32,W3:32,_/binary>> = term_to_binary(Ref, [{minor_version, 2}]),
      [begin Words = << <<W:32>> || W <- Changed >>, Size = length(Changed),
          Other = binary_to_term(<<131,90,Size:16,119,L,Node/binary,Creation:32,Words/binary>>),
          ${SINK} ! {look, Other}, catch Other ! look, ${SINK} ! {look, [alias|Other]} end
        || Changed <- [[W1], [W1, W2], [W1, W2, W3, 0], [W1, W2, W3, 1], [W1, W2, W3, 1, 2], [W1, W2, W3, 0, 0],
             [1 bsl 18, W2, W3], [W1, W2, W3 + 1], [W1, W2 + 1, W3], [0, 0, 0], [W1, W2, W3, 1 bsl 31, 1 bsl 31]]],
      [${SINK} ! {look, Change(P, fun({Id, Serial, C}) -> {(Id + A) band 16#ffffffff, (Serial + B) band 16#ffffffff, C} end)}
        || A <- [0, 1, 1 bsl 15, 1 bsl 28, 1 bsl 31], B <- [0, 1, 1 bsl 13, 1 bsl 31]],
      ${SINK} ! last`);
    const last = async () =>
      (await arena().target.eval("lists:member(last, isthmus_probe:collected(sink))")) === "true";
    await until(last, "the last message has come", 10_000);
    await arena().target.eval("isthmus_probe:forget(sink)");
  });

  it.each(Object.entries(TERMS))("control messages with %s", async (_name, make) => {
    let { peer, me, sink, node, creation } = await connect();
    const term = make(node, creation);
    const tag = ref(peer.name, peer.creation, [1, 2, 3]);
    const controls: readonly (() => readonly [Buffer, Buffer?])[] = [
      () => [tuple(int(6), term, atom(""), atom("sink")), atom("look")],
      () => [tuple(int(22), term, sink), atom("look")],
      () => [tuple(int(33), me, term), atom("look")],
      () => [tuple(int(19), me, atom("sink"), term)],
      () => [tuple(int(19), me, term, tag)],
      () => [tuple(int(1), me, term)],
      () => [tuple(int(35), term, me, sink)],
      () => [tuple(int(28), me, sink, term), atom("look")],
      () => [tuple(int(24), me, sink), term],
    ];
    for (const control of controls) {
      if (!peer.open) ({ peer, me, sink } = await connect());
      peer.send(...control());
    }
    await deliver(arena(), peer, tuple(int(6), me, atom(""), atom("sink")), atom("more"));
    await peer.end();
  });
});

const traced: ArenaOptions["policy"] = [
  { action: "allow", names: ["sink", "orders"], trace: true } as PolicyRule,
];

eachArena(
  {
    "trace tokens": {},
    "trace tokens that a rule allows, OTP 25": { otp: 25, policy: traced },
    "trace tokens that a rule allows, OTP 27": { otp: 27, policy: traced },
    "trace tokens that a rule allows, OTP 29": { otp: 29, policy: traced },
  },
  (arena, { policy }) => {
    it.each(Object.entries(TOKENS))("that are wrong stop no node: %s", async (_name, make) => {
      const peer = await arena().raw({ declinesLookup: true });
      const me = peer.pid(1);
      const { answer: sink } = await call(peer, tuple(atom("whereis"), atom("sink")));
      await deliver(arena(), peer, tuple(int(16), me, atom(""), atom("sink")), atom("look"), make(me));
      await deliver(arena(), peer, tuple(int(23), me, sink), atom("look"), make(me));
      await peer.end();
    });

    it("of a BEAM cross where a rule says so, and the message always does", async () => {
      await arena().target.eval("Tracer = isthmus_probe:collect(), seq_trace:set_system_tracer(Tracer), ok");
      await arena().attacker.eval(
        `seq_trace:set_token(label, 17), seq_trace:set_token('receive', true), ${SINK} ! traced, seq_trace:set_token([])`,
      );
      expect(await arena().target.eval("isthmus_probe:collected(sink, 1, 10000)")).toBe("[traced]");
      await arena().target.eval("isthmus_probe:forget(sink), seq_trace:set_system_tracer(false)");
      const labels = await arena().target.eval(
        "[Label || {seq_trace, Label, {'receive', _, _, _, traced}} <- isthmus_probe:collected(Tracer)]",
      );
      expect(labels).toBe(policy === undefined ? "[]" : "[17]");
    });
  },
);

eachArena(
  {
    "what is legal crosses, OTP 27": {
      otp: 27,
      policy: [{ action: "allow", pid: true, operations: ["io"] }, ...FUNS],
    },
    "what is legal crosses, OTP 25 to 27": { otp: 25, otpTarget: 27, policy: FUNS },
  },
  (arena, { otp, otpTarget }) => {
    const attacker = (code: string) => arena().attacker.eval(code, { timeoutMs: 60_000 });

    // once is enough for what takes long
    const long = it.runIf(otp === 27);

    long("a map of 900,000 integers", async () => {
      const map = "maps:from_list([{I, I} || I <- lists:seq(256, 900255)])";
      expect(await attacker(`map_size(gen_server:call(${ORDERS}, {echo, ${map}}, 50000))`)).toBe("900000");
    });

    it.each([
      ["an integer of 500 KB", "1 bsl 4000000"],
      ["10,000 lists in each other", "lists:foldl(fun(_, T) -> [T] end, [], lists:seq(1, 10000))"],
      ["unusual terms", "[[a|b], #{#{#{} => 1} => #{x => #{y => 2}}}, <<5:3>>, -1.0e-300, fun lists:map/2]"],
    ])("%s", async (_what, term) => {
      const same = `(fun(T) -> T =:= catch gen_server:call(${ORDERS}, {echo, T}, 50000) end)(${term})`;
      expect(await attacker(same)).toBe("true");
    });

    long("messages up to 128 MiB; longer ones are answered", async () => {
      const echo = (mebibytes: number) =>
        attacker(`case catch gen_server:call(${ORDERS}, {echo, binary:copy(<<1>>, ${mebibytes} bsl 20)}, 50000) of
          {'EXIT', {Why, _}} -> Why; Long -> byte_size(Long) bsr 20 end`);
      expect(await echo(120)).toBe("120");
      expect(await echo(130)).toBe("system_limit");
    });

    it.runIf(otp !== otpTarget && otpTarget)(
      "what only the sender's release can read is answered",
      async () => {
        const outcome = await attacker(
          `element(1, element(2, catch gen_server:call(${ORDERS}, {echo, 1 bsl 4196000}, 50000)))`,
        );
        expect(["noproc", "system_limit"]).toContain(outcome);
      },
    );

    it.runIf(otp === 27)("text that is not Latin, to the terminal of the other node", async () => {
      const text = "Zażółć gęślą jaźń, 世界";
      const user = `gen_server:call(${ORDERS}, {whereis, user})`;
      expect(await attacker(`io:format(${user}, "~ts~n", [<<"${text}"/utf8>>])`)).toBe("ok");
      await until(() => arena().target.output.includes(text), "it is printed");
    });
  },
);
