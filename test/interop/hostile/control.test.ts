import { atom, Pid, Reference, type Term, type Tuple, tuple } from "@isthmus/etf";
import { afterAll, afterEach, beforeAll, describe, expect, it } from "vitest";
import { ATTACKER_CREATION, type Attacker, attack, bare, HEADER } from "./attacker.ts";
import { startVictim, until, type Victim } from "./victim.ts";

const NAME = "attacker@127.0.0.1";
const own = new Pid(atom(NAME), 1, 0, ATTACKER_CREATION);
const ref = new Reference(atom(NAME), ATTACKER_CREATION, [1, 2, 3]);
const EMPTY = atom("");
/** Of `seq_trace`: flags, label, serial, sender, the serial before. */
const token = tuple(0, 1, 0, own, 0);
const inbox = atom("inbox");

let victim: Victim;
let attacker: Attacker;
/** A process of the well-behaved node, and one of ours that is linked to it and watches it. */
let worker: Pid;
let watcher: ReturnType<Victim["node"]["spawn"]>;

beforeAll(async () => {
  victim = await startVictim();
  worker = (await victim.node.processes.erpc.call(
    victim.beam.node,
    "isthmus_scenarios",
    "worker",
    [],
  )) as Pid;
  watcher = victim.node.spawn({ trapExit: true });
  watcher.link(worker);
  watcher.monitor(worker);
});
afterAll(() => victim?.stop());
afterEach(async () => {
  attacker?.end();
  await victim.gone(NAME);
});

async function send(control: Term, ...body: Term[]): Promise<void> {
  attacker = await attack({ port: victim.port, name: NAME, victim: victim.node.name });
  await attacker.frame(HEADER, bare(control), ...body.map(bare));
}

async function thrownOut(code: string | RegExp): Promise<void> {
  await attacker.closed;
  expect(await victim.downReason(NAME)).toMatch(code);
  await victim.unharmed();
}

interface Good {
  readonly name: string;
  readonly control: () => Tuple;
  readonly body: readonly Term[];
}

const good = (name: string, control: () => Tuple, ...body: Term[]): Good => ({ name, control, body });

/** A control message of every kind, as it must be. */
const GOOD: readonly Good[] = [
  good("LINK", () => tuple(1, own, watcher.pid)),
  good("SEND", () => tuple(2, EMPTY, watcher.pid), 1),
  good("EXIT", () => tuple(3, own, watcher.pid, 1)),
  good("UNLINK", () => tuple(4, own, watcher.pid)),
  good("REG_SEND", () => tuple(6, own, EMPTY, inbox), 1),
  good("GROUP_LEADER", () => tuple(7, own, watcher.pid)),
  good("EXIT2", () => tuple(8, own, watcher.pid, 1)),
  good("SEND_TT", () => tuple(12, EMPTY, watcher.pid, token), 1),
  good("EXIT_TT", () => tuple(13, own, watcher.pid, token, 1)),
  good("REG_SEND_TT", () => tuple(16, own, EMPTY, inbox, token), 1),
  good("EXIT2_TT", () => tuple(18, own, watcher.pid, token, 1)),
  good("MONITOR_P", () => tuple(19, own, watcher.pid, ref)),
  good("DEMONITOR_P", () => tuple(20, own, watcher.pid, ref)),
  good("MONITOR_P_EXIT", () => tuple(21, own, watcher.pid, ref, 1)),
  good("SEND_SENDER", () => tuple(22, own, watcher.pid), 1),
  good("SEND_SENDER_TT", () => tuple(23, own, watcher.pid, token), 1),
  good("PAYLOAD_EXIT", () => tuple(24, own, watcher.pid), 1),
  good("PAYLOAD_EXIT_TT", () => tuple(25, own, watcher.pid, token), 1),
  good("PAYLOAD_EXIT2", () => tuple(26, own, watcher.pid), 1),
  good("PAYLOAD_EXIT2_TT", () => tuple(27, own, watcher.pid, token), 1),
  good("PAYLOAD_MONITOR_P_EXIT", () => tuple(28, own, watcher.pid, ref), 1),
  good("SPAWN_REQUEST", () => tuple(29, ref, own, own, tuple(atom("m"), atom("f"), 0), []), []),
  good("SPAWN_REQUEST_TT", () => tuple(30, ref, own, own, tuple(atom("m"), atom("f"), 0), [], token), []),
  good("SPAWN_REPLY", () => tuple(31, ref, watcher.pid, 0, own)),
  good("SPAWN_REPLY_TT", () => tuple(32, ref, watcher.pid, 0, own, token)),
  good("ALIAS_SEND", () => tuple(33, own, ref), 1),
  good("ALIAS_SEND_TT", () => tuple(34, own, ref, token), 1),
  good("UNLINK_ID", () => tuple(35, 1, own, watcher.pid)),
  good("UNLINK_ID_ACK", () => tuple(36, 1, own, watcher.pid)),
  good("ALTACT_SIG_SEND", () => tuple(37, 0, own, watcher.pid), 1),
];

describe("control messages", () => {
  it.each(GOOD.filter(({ body }) => body.length > 0))(
    "$name without what belongs to it",
    async ({ control }) => {
      await send(control());
      await thrownOut("CONTROL_MALFORMED");
    },
  );

  it.each(GOOD)("$name with an element of another kind", async ({ control, body }) => {
    const { elements } = control();
    for (let at = 1; at < elements.length; at++) {
      const strange = elements[at] instanceof Pid || elements[at] instanceof Reference;
      if (!strange) continue;
      await send(tuple(...elements.map((element, n) => (n === at ? 2.5 : element))), ...body);
      await thrownOut(/^(CONTROL_MALFORMED|ETF_)/);
    }
  });

  it.each<[string, () => Term, ...Term[]]>([
    ["a spawn with 256 arguments", () => tuple(29, ref, own, own, tuple(atom("m"), atom("f"), 256), []), []],
    [
      "a spawn with other arguments than announced",
      () => tuple(29, ref, own, own, tuple(atom("m"), atom("f"), 2), []),
      [],
    ],
    [
      "a spawn with arguments that are no list",
      () => tuple(29, ref, own, own, tuple(atom("m"), atom("f"), 0), []),
      1,
    ],
  ])("%s", async (_name, control, ...body) => {
    await send(control(), ...body);
    await thrownOut("CONTROL_MALFORMED");
  });
});

it.each<[string, Term]>([
  ["no tuple", 18],
  ["too short", tuple(0, 1, 0, own)],
  ["without numbers", tuple(own, 1, own, own, own)],
])("a trace token that is %s", async (_name, wrong) => {
  await send(tuple(16, own, EMPTY, inbox, wrong), 1);
  await thrownOut(/^(CONTROL_MALFORMED|ETF_)/);
});

it("no link or monitor of another node's process is ended in its name", async () => {
  await send(tuple(24, worker, watcher.pid), 1);
  await thrownOut("CONTROL_NOT_OWN");
  watcher.send(worker, tuple(atom("stop"), atom("true_reason")));
  const got = [await watcher.receive(), await watcher.receive()] as Tuple[];
  expect(got.map((tuple_) => tuple_.elements.at(-1))).toEqual([atom("true_reason"), atom("true_reason")]);
  await until(() => watcher.mailboxSize === 0);
});

describe("for processes of other nodes", () => {
  it.each<[string, () => Term, ...Term[]]>([
    ["EXIT", () => tuple(3, own, worker, 1)],
    ["PAYLOAD_MONITOR_P_EXIT", () => tuple(28, own, worker, ref), 1],
    ["SPAWN_REPLY", () => tuple(31, ref, worker, 0, own)],
    ["UNLINK_ID", () => tuple(35, 1, own, worker)],
  ])("%s", async (_name, control, ...body) => {
    await send(control(), ...body);
    await thrownOut("CONTROL_MALFORMED");
  });

  it("messages and exit/2 are not forwarded", async () => {
    const target = (await victim.node.processes.erpc.call(
      victim.beam.node,
      "isthmus_scenarios",
      "worker",
      [],
    )) as Pid;
    await send(tuple(22, own, target), tuple(atom("stop"), atom("x")));
    await attacker.frame(HEADER, bare(tuple(26, own, target)), bare(atom("kill")));
    await attacker.frame(HEADER, bare(tuple(7, own, target)));
    await victim.unharmed();
    expect(
      await victim.node.processes.erpc.call(victim.beam.node, "erlang", "is_process_alive", [target]),
    ).toBe(true);
  });
});
