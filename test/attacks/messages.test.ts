// The content of a message decides whether it is allowed, however it is encoded.
import { deflateSync } from "node:zlib";
import { describe, expect, it } from "vitest";
import {
  atom,
  binary,
  chars,
  int,
  list,
  NIL,
  PASS_THROUGH,
  type RawPeer,
  ref,
  tuple,
  u16,
  u32,
} from "../support/raw-peer.ts";
import { type Arena, CLOSED, call, EVERYWHERE, eachArena } from "./arena.ts";

/** A way to write terms. */
interface Spelling {
  readonly atom: (name: string) => Buffer;
  readonly tuple: (...terms: Buffer[]) => Buffer;
  readonly whole: (term: Buffer) => Buffer;
}
const usual: Spelling = { atom, tuple, whole: (term) => term };

/** A list of no elements with a tail: a BEAM reads it as the tail. */
const hidden = (term: Buffer): Buffer => Buffer.concat([Buffer.from([108, 0, 0, 0, 0]), term]);
const tagged =
  (tag: number, lengthBytes: 1 | 2) =>
  (name: string): Buffer => {
    const length = lengthBytes === 1 ? Buffer.from([name.length]) : u16(name.length);
    return Buffer.concat([Buffer.from([tag]), length, Buffer.from(name, "latin1")]);
  };

const SPELLINGS: Readonly<Record<string, Spelling>> = {
  "as a BEAM writes it": usual,
  "behind an empty list": { ...usual, whole: hidden },
  "behind many empty lists": { ...usual, whole: (term) => hidden(hidden(hidden(term))) },
  "with atoms behind empty lists": { ...usual, atom: (name) => hidden(atom(name)) },
  "with tuples behind empty lists": { ...usual, tuple: (...terms) => hidden(tuple(...terms)) },
  "with atoms in Latin-1": { ...usual, atom: tagged(100, 2) },
  "with short atoms in Latin-1": { ...usual, atom: tagged(115, 1) },
  "with long atoms": { ...usual, atom: tagged(118, 2) },
  "with large tuples": {
    ...usual,
    tuple: (...terms) => Buffer.concat([Buffer.from([105]), u32(terms.length), ...terms]),
  },
};

/**
 * Messages by which a process is made to do something, and with the same names messages that are like any
 * other.
 */
function messages(me: Buffer, tag: Buffer, { atom, tuple, whole }: Spelling) {
  const from = tuple(me, tag);
  const call = (request: Buffer) => tuple(atom("$gen_call"), from, request);
  const mfa = tuple(atom("application"), atom("set_env"), list([atom("kernel"), atom("owned"), atom("yes")]));
  const dangerous = {
    system: tuple(atom("system"), from, tuple(atom("terminate"), atom("owned"))),
    exit: tuple(atom("EXIT"), me, atom("owned")),
    io: tuple(atom("io_request"), me, tag, tuple(atom("put_chars"), atom("unicode"), chars("owned"))),
    start_child: call(tuple(atom("start_child"), tuple(atom("id"), mfa))),
    start_task: call(tuple(atom("start_task"), list([mfa]), atom("temporary"), int(5000))),
    add_handler: tuple(me, from, tuple(atom("add_handler"), atom("owned"), NIL)),
    // a process that waits for an answer of these would believe it
    "code server's answer": tuple(atom("code_server"), tuple(atom("module"), atom("owned"))),
    "Mnesia's answer": tuple(atom("mnesia_locker"), atom("b1@127.0.0.1"), tuple(atom("granted"), NIL)),
    // the answer would be a request to the server that is named here
    "call for another": tuple(atom("$gen_call"), tuple(atom("rex"), atom("$gen_cast")), mfa),
    "call for another node": tuple(
      atom("$gen_call"),
      tuple(tuple(atom("rex"), atom("b1@127.0.0.1")), tag),
      mfa,
    ),
    "event for another": tuple(me, tuple(atom("rex"), atom("$gen_cast")), tuple(atom("sync_notify"), mfa)),
    "io for another": tuple(
      atom("io_request"),
      atom("rex"),
      tag,
      tuple(atom("put_chars"), atom("unicode"), NIL),
    ),
  };
  const ordinary = [
    tuple(atom("system"), from),
    tuple(atom("EXIT"), me),
    tuple(atom("io_request"), list([atom("EXIT"), me])),
    call(atom("start_child")),
    call(tuple(atom("start_task"), atom("later"))),
  ];
  return {
    dangerous: Object.entries(dangerous).map(([name, one]) => [name, whole(one)] as const),
    ordinary: ordinary.map(whole),
  };
}

eachArena({ ...EVERYWHERE, "with closed pids": CLOSED }, (arena, { policy }) => {
  /** What has arrived, as soon as there are `count` messages. Long binaries are left out. */
  const received = (count: number) =>
    arena().target.eval(`(fun() -> Got = isthmus_probe:collected(sink, ${count}, 20000), isthmus_probe:forget(sink),
      {length(Got), [case M of {Tag, _, Long} when is_binary(Long) -> {Tag, long}; _ -> M end || M <- Got]} end)()`);
  const LAST = "{1,[last]}";
  const connected = new WeakMap<Arena, Promise<{ peer: RawPeer; sink: Buffer }>>();
  /** One peer for all tests of an arena, with a pid that it was given. */
  const connect = () => {
    const connecting =
      connected.get(arena()) ??
      arena()
        .raw()
        .then(async (peer) => ({
          peer,
          sink: (await call(peer, tuple(atom("whereis"), atom("sink")))).answer,
        }));
    connected.set(arena(), connecting);
    return connecting;
  };
  describe.each(["name", "pid"])("to a %s", (to) => {
    const control = (peer: RawPeer, sink: Buffer) =>
      to === "name" ? tuple(int(6), peer.pid(1), atom(""), atom("sink")) : tuple(int(22), peer.pid(1), sink);

    it.each(Object.entries(SPELLINGS))("%s: only ordinary messages arrive", async (_spelling, spelling) => {
      const { peer, sink } = await connect();
      const { dangerous, ordinary } = messages(peer.pid(1), ref(peer.name, 77, [1, 2, 3]), spelling);
      for (const [, message] of dangerous) peer.send(control(peer, sink), message);
      for (const message of ordinary) peer.send(control(peer, sink), message);
      // the last one always arrives
      peer.send(tuple(int(6), peer.pid(1), atom(""), atom("sink")), atom("last"));
      const count = to === "pid" && policy !== undefined ? 1 : ordinary.length + 1;
      const got = await received(count);
      expect(got).not.toMatch(/owned|terminate/);
      expect(got).toMatch(new RegExp(`^\\{${count},.*last\\]\\}$`));
    });

    // a bridge that decides by the start of a message is fooled by what stands there
    it.each([
      ["long", 9_000_000, undefined],
      ["not that long", 40_000, undefined],
      ["behind a long trace token", 9_000_000, 65_426],
      ["short, behind a long trace token", 10, 65_426],
    ])("%s: only ordinary messages arrive", async (_what, bytes, tokenBytes) => {
      const { peer, sink } = await connect();
      const me = peer.pid(1);
      const token =
        tokenBytes === undefined
          ? undefined
          : tuple(int(0), binary(Buffer.alloc(tokenBytes)), int(0), me, int(0));
      const [name, pid] = token === undefined ? [6, 22] : [16, 23];
      const control =
        to === "name" ? tuple(int(name), me, atom(""), atom("sink")) : tuple(int(pid), me, sink);
      const long = binary(Buffer.alloc(bytes));
      const from = tuple(me, long);
      for (const message of [
        tuple(atom("system"), from, atom("owned")),
        tuple(atom("EXIT"), me, long),
        tuple(atom("$gen_call"), from, tuple(atom("start_child"), atom("owned"))),
        tuple(long, from, tuple(atom("add_handler"), atom("owned"), NIL)),
      ])
        peer.send(control, message, token);
      peer.send(tuple(int(6), me, atom(""), atom("sink")), atom("last"));
      expect(await received(1)).toBe(LAST);
    });

    it("compressed messages do not arrive", async () => {
      const { peer, sink } = await connect();
      const plain = tuple(atom("system"), tuple(peer.pid(1), int(1)), atom("owned"));
      const compressed = Buffer.concat([Buffer.from([80]), u32(plain.length), deflateSync(plain)]);
      peer.send(control(peer, sink), compressed);
      peer.send(tuple(int(6), peer.pid(1), atom(""), atom("sink")), atom("last"));
      expect(await received(1)).toBe(LAST);
    });
  });

  it.each(Object.entries(SPELLINGS))("%s: an unlisted struct does not arrive", async (_name, spelling) => {
    const { peer } = await connect();
    const control = tuple(int(6), peer.pid(1), atom(""), atom("sink"));
    const struct = (name: string) =>
      Buffer.concat([Buffer.from([116]), u32(1), spelling.atom("__struct__"), spelling.atom(name)]);
    // The copy keeps a large binary outside its buffer, and the reader must find what follows it.
    for (const bytes of [0, 5000, 40_000, 2_000_000]) {
      const message = spelling.tuple(binary(Buffer.alloc(bytes)), struct("Elixir.File.Stream"));
      peer.send(control, spelling.whole(message));
    }
    peer.send(control, spelling.whole(struct("Elixir.Decimal")));
    expect(await received(1)).toBe("{1,[#{'__struct__' => 'Elixir.Decimal'}]}");
  });

  it("a peer that takes itself for a bridge may do no more than others", async () => {
    const peer = await arena().raw({ flags: PASS_THROUGH | (1n << 61n) });
    const me = peer.pid(1);
    const message = tuple(atom("system"), tuple(me, int(1)), atom("owned"));
    const pieces = tuple(int(6), me, atom(""), atom("isthmus_pieces"));
    peer.send(pieces, tuple(atom("sink"), int(message.length), int(2), binary(message.subarray(0, 1))));
    peer.send(pieces, binary(message.subarray(1)));
    peer.send(tuple(int(6), me, atom(""), atom("sink")), message);
    const last = await arena().raw();
    await call(last, tuple(atom("add"), int(1), int(1)));
    last.send(tuple(int(6), last.pid(1), atom(""), atom("sink")), atom("last"));
    expect(await received(1)).toBe(LAST);
  });
});
