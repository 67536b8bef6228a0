// Cases for the control messages. Case 7.N tests the control message with operation code N. Cases 7.50 and
// above test general rules for signals.
import type { Term } from "@isthmus/etf";
import { ALWAYS, type Case, define, type Section } from "../case.ts";
import { CONTROLS, type ControlName } from "../controls.ts";
import { bytesFrom, expectSame, type Fields, isAnswer, matching, type Peer, pidIn } from "../peer.ts";
import { list, raw, tuple } from "../terms.ts";
import type { Trial } from "../trial.ts";
import { Deviation } from "../wire.ts";

type Ask = (trial: Trial, peer: Peer, name: ControlName) => Promise<unknown>;

const MISSING = "isthmus_conform_missing";
const REASON = tuple("shutdown", 1);

function about(name: ControlName, since: string, says: string, ask: Ask): Case {
  const { op, flag } = CONTROLS[name];
  return define(`7.${op}`, since, `${name}: ${says}`, async (trial) => {
    const peer = await trial.connect();
    peer.needs(flag);
    await ask(trial, peer, name);
  });
}

function rule(
  number: number,
  since: string,
  says: string,
  ask: (trial: Trial, peer: Peer) => Promise<unknown>,
): Case {
  return define(`7.${number}`, since, says, async (trial) => ask(trial, await trial.connect()));
}

/** Sends a call with the control message `name`, and checks that the node answers. */
async function delivered(peer: Peer, name: ControlName, fields: Fields): Promise<void> {
  const tag = peer.newRef();
  peer.signal(name, { ...fields, body: peer.request(tag, 1) });
  expectSame("The echo", await peer.answer(tag), 1);
}

async function aliasOf(trial: Trial, peer: Peer): Promise<Buffer> {
  return bytesFrom(await trial.ask(peer, trial.process, "alias"));
}

/**
 * Checks that our first process no longer has a link to `worker`, or a monitor on it. We link to or monitor
 * the worker from a second process, and then stop the worker. The second process must get the exit or
 * `'DOWN'` signal, and the first process must not.
 */
async function onlySecondIsSignalled(
  trial: Trial,
  peer: Peer,
  worker: Buffer,
  kind: "exit" | "down",
): Promise<void> {
  peer.signal(kind === "exit" ? "LINK" : "MONITOR_P", { from: peer.pid(2), to: worker });
  await trial.ask(peer, worker, "stop", REASON);
  await peer.expect(kind, { to: peer.pid(2) });
  await trial.answers(peer);
  if (peer.got(matching(kind, { to: peer.self }))) throw new Deviation(`The node still sent "${kind}".`);
}

const toPid: Ask = async (trial, peer, name) => delivered(peer, name, { to: await trial.echoPid(peer) });
const toName: Ask = (trial, peer, name) => delivered(peer, name, { to: trial.process });
const toAlias: Ask = async (trial, peer, name) => delivered(peer, name, { to: await aliasOf(trial, peer) });

const exit: Ask = async (trial, peer, name) => {
  const to = await trial.worker(peer);
  if (CONTROLS[name].kind === "exit") peer.signal("LINK", { to });
  peer.signal(name, { to, body: REASON });
  await trial.expectExits(peer, to, REASON);
};

const down: Ask = async (trial, peer, name) => {
  peer.needs("DIST_MONITOR");
  const worker = await trial.worker(peer);
  await trial.ask(peer, worker, "monitor", peer.self);
  const { ref } = await peer.expect("monitor", { from: worker }, { to: peer.self });
  peer.signal(name, { to: worker, ref: bytesFrom(ref as Term), body: REASON });
  await trial.expectExits(peer, worker, REASON);
};

/**
 * Asks the node to spawn a monitored process that calls `erlang:node/0`. The process exits at once, even if
 * the node lacks that function.
 */
const spawnRequest: Ask = async (_trial, peer, name) => {
  const ref = peer.newRef();
  peer.signal(name, { ref, options: list(["monitor"]) });
  const { result } = await peer.expect("spawned", { ref }, { to: peer.self, flags: 2 });
  await peer.expect("down", { ref }, { from: pidIn("The result", result), to: peer.self });
};

const spawnReply: Ask = async (trial, peer, name) => {
  const to = await trial.worker(peer);
  await trial.ask(peer, to, "spawn_monitor", peer.local.name);
  const ref = bytesFrom((await peer.expect("spawn", { from: to })).ref as Term);
  peer.signal(name, { ref, to, flags: 2 });
  peer.signal("MONITOR_P_EXIT", { ref, to, body: REASON });
  await trial.expectExits(peer, to, REASON);
};

const TRACED = "but also carries a trace token.";

export const CONTROL: Section = {
  name: "control",
  title: "every control message",
  cases: [
    about(
      "LINK",
      ALWAYS,
      "creates a link, so we get an exit signal when the linked process exits.",
      async (trial, peer) => {
        const to = await trial.worker(peer);
        peer.signal("LINK", { to });
        await trial.ask(peer, to, "stop", REASON);
        await peer.expect("exit", { from: to }, { to: peer.self, body: REASON });
      },
    ),
    about(
      "SEND",
      ALWAYS,
      "delivers a message to a pid, even if the newer SEND_SENDER was negotiated.",
      toPid,
    ),
    about(
      "EXIT",
      ALWAYS,
      "delivers an exit signal over a link, even if the newer EXIT_PAYLOAD format was negotiated.",
      exit,
    ),
    about("REG_SEND", ALWAYS, "delivers a message to a registered name.", toName),
    about("GROUP_LEADER", ALWAYS, "sets the group leader of a process.", async (trial, peer) => {
      const to = await trial.worker(peer);
      await trial.ask(peer, to, "group_leader");
      peer.signal("GROUP_LEADER", { to });
      expectSame("The group leader", await trial.ask(peer, to, "group_leader"), peer.self);
    }),
    about("EXIT2", ALWAYS, "delivers an exit signal without a link.", exit),
    about("SEND_TT", ALWAYS, `works like SEND, ${TRACED}`, toPid),
    about("EXIT_TT", ALWAYS, `works like EXIT, ${TRACED}`, exit),
    about("REG_SEND_TT", ALWAYS, `works like REG_SEND, ${TRACED}`, toName),
    about("EXIT2_TT", ALWAYS, `works like EXIT2, ${TRACED}`, exit),
    about(
      "MONITOR_P",
      ALWAYS,
      "creates a monitor, so we get 'DOWN' when the monitored process exits.",
      async (trial, peer) => {
        const [to, ref] = [await trial.worker(peer), peer.newRef()];
        peer.signal("MONITOR_P", { to, ref });
        await trial.ask(peer, to, "stop", REASON);
        await peer.expect("down", { ref }, { from: to, to: peer.self, body: REASON });
      },
    ),
    about("DEMONITOR_P", ALWAYS, "removes only the given monitor.", async (trial, peer) => {
      const [to, ref] = [await trial.worker(peer), peer.newRef()];
      peer.signal("MONITOR_P", { to, ref });
      peer.signal("DEMONITOR_P", { to, ref });
      await onlySecondIsSignalled(trial, peer, to, "down");
    }),
    about(
      "MONITOR_P_EXIT",
      ALWAYS,
      "delivers a 'DOWN' message, even if the newer EXIT_PAYLOAD format was negotiated.",
      down,
    ),
    about("SEND_SENDER", "21", "delivers a message to a pid.", toPid),
    about("SEND_SENDER_TT", "21", `works like SEND_SENDER, ${TRACED}`, toPid),
    about("PAYLOAD_EXIT", "22", "delivers an exit signal over a link.", exit),
    about("PAYLOAD_EXIT_TT", "22", `works like PAYLOAD_EXIT, ${TRACED}`, exit),
    about("PAYLOAD_EXIT2", "22", "delivers an exit signal without a link.", exit),
    about("PAYLOAD_EXIT2_TT", "22", `works like PAYLOAD_EXIT2, ${TRACED}`, exit),
    about("PAYLOAD_MONITOR_P_EXIT", "22", "delivers a 'DOWN' message.", down),
    about(
      "SPAWN_REQUEST",
      "23",
      "spawns and monitors a process. The request's reference identifies the monitor.",
      spawnRequest,
    ),
    about("SPAWN_REQUEST_TT", "23", `works like SPAWN_REQUEST, ${TRACED}`, spawnRequest),
    about(
      "SPAWN_REPLY",
      "23",
      "completes the node's spawn request, and sets up the requested monitor.",
      spawnReply,
    ),
    about("SPAWN_REPLY_TT", "23", `works like SPAWN_REPLY, ${TRACED}`, spawnReply),
    about("ALIAS_SEND", "24", "delivers a message to an alias.", toAlias),
    about("ALIAS_SEND_TT", "24", `works like ALIAS_SEND, ${TRACED}`, toAlias),
    about(
      "UNLINK_ID",
      "23.3",
      "removes the link, and is acknowledged with the same 64-bit id.",
      async (trial, peer) => {
        const [to, id] = [await trial.worker(peer), 2n ** 64n - 1n];
        peer.signal("LINK", { to });
        peer.signal("UNLINK_ID", { to, id });
        await peer.expect("unlink_ack", {}, { id, from: to, to: peer.self });
        await onlySecondIsSignalled(trial, peer, to, "exit");
      },
    ),
    about(
      "UNLINK_ID_ACK",
      "23.3",
      "completes an unlink. Until then, the unlinking process ignores LINK from the other process.",
      async (trial, peer) => {
        const to = await trial.worker(peer);
        peer.signal("LINK", { to });
        await trial.ask(peer, to, "unlink", peer.self);
        const { id } = await peer.expect("unlink", { from: to }, { to: peer.self });
        if (id === undefined) throw new Deviation("The node sent UNLINK, although UNLINK_ID was negotiated.");
        peer.signal("LINK", { to });
        peer.signal("UNLINK_ID_ACK", { to, id: bytesFrom(id) });
        peer.signal("EXIT", { to, body: "not_linked" });
        peer.signal("LINK", { to });
        peer.signal("EXIT", { to, body: REASON });
        await trial.expectExits(peer, to, REASON);
      },
    ),
    about(
      "ALTACT_SIG_SEND",
      "28",
      "delivers a message to a pid, a name or an alias, depending on the flags field.",
      async (trial, peer, name) => {
        const variants: Record<string, () => Promise<Fields>> = {
          "a pid": async () => ({ flags: 0, to: await trial.echoPid(peer) }),
          "a name": async () => ({ flags: 8, to: trial.process }),
          "an alias": async () => ({ flags: 4, to: await aliasOf(trial, peer) }),
          priority: async () => ({ flags: 5, to: await aliasOf(trial, peer) }),
        };
        await trial.each(variants, async (fields) => delivered(peer, name, await fields()));
      },
    ),
    rule(50, "28", "Ignores unknown flags and extra elements in ALTACT_SIG_SEND.", async (trial, peer) => {
      peer.needs("ALTACT_SIG");
      peer.send(tuple(37, 8 + 2 ** 20, peer.self, trial.process, "more"), peer.request("tag", 1));
      await peer.answer("tag");
    }),
    rule(51, "28", "Delivers an exit signal sent with ALTACT_SIG_SEND.", async (trial, peer) => {
      peer.needs("ALTACT_SIG");
      const to = await trial.worker(peer);
      peer.signal("ALTACT_SIG_SEND", { flags: 16, to, body: REASON });
      await trial.expectExits(peer, to, REASON);
    }),
    rule(
      52,
      ALWAYS,
      "Drops a message to a name or pid that does not exist, and keeps the connection.",
      async (trial, peer) => {
        peer.signal("REG_SEND", { to: MISSING });
        peer.signal("SEND", { to: peer.missing });
        await trial.answers(peer);
      },
    ),
    rule(53, ALWAYS, "Replies noproc when we link to a nonexistent process.", async (_trial, peer) => {
      peer.signal("LINK", { to: peer.missing });
      await peer.expect("exit", {}, { from: peer.missing, to: peer.self, body: "noproc" });
    }),
    rule(54, ALWAYS, "Replies noproc when we monitor a nonexistent pid or name.", (trial, peer) =>
      trial.each({ "a pid": peer.missing, "a name": MISSING }, async (to) => {
        const ref = peer.newRef();
        if (to === MISSING) peer.needs("DIST_MONITOR_NAME");
        peer.signal("MONITOR_P", { to, ref });
        await peer.expect("down", { ref }, { from: to, to: peer.self, body: "noproc" });
      }),
    ),
    rule(
      55,
      "23.3",
      "Acknowledges UNLINK_ID even for a process that does not exist.",
      async (_trial, peer) => {
        peer.signal("UNLINK_ID", { to: peer.missing, id: 7 });
        await peer.expect("unlink_ack", {}, { id: 7, from: peer.missing, to: peer.self });
      },
    ),
    rule(56, ALWAYS, "Ignores EXIT from a process that is not linked.", async (trial, peer) => {
      const to = await trial.worker(peer);
      peer.signal("EXIT", { to, body: "not_linked" });
      peer.signal("LINK", { to });
      peer.signal("EXIT", { to, body: REASON });
      await trial.expectExits(peer, to, REASON);
    }),
    rule(
      57,
      ALWAYS,
      'Terminates a process with the reason "killed" when EXIT2 carries "kill", even if the process traps exits.',
      async (trial, peer) => {
        const to = await trial.worker(peer);
        peer.signal("LINK", { from: peer.pid(2), to });
        peer.signal("EXIT2", { to, body: "kill" });
        await peer.expect("exit", { from: to }, { to: peer.pid(2), body: "killed" });
      },
    ),
    rule(
      58,
      ALWAYS,
      "Sends LINK when a process on the node links to us, and an exit signal when that process exits.",
      async (trial, peer) => {
        const from = await trial.worker(peer);
        await trial.ask(peer, from, "link", peer.self);
        await peer.expect("link", { from }, { to: peer.self });
        await trial.ask(peer, from, "stop", REASON);
        await peer.expect("exit", { from }, { to: peer.self, body: REASON });
      },
    ),
    rule(59, ALWAYS, "Sends DEMONITOR_P when a monitoring process exits.", async (trial, peer) => {
      peer.needs("DIST_MONITOR");
      const from = await trial.worker(peer);
      await trial.ask(peer, from, "monitor", peer.self);
      const { ref } = await peer.expect("monitor", { from });
      await trial.ask(peer, from, "stop", REASON);
      await peer.expect("demonitor", { from }, { ref: bytesFrom(ref as Term) });
    }),
    rule(60, "23", "Replies badopt to a spawn request that has an unknown option.", async (_trial, peer) => {
      const ref = peer.newRef();
      peer.signal("SPAWN_REQUEST", { ref, options: list(["isthmus_conform"]) });
      await peer.expect("spawned", { ref }, { flags: 0, result: "badopt" });
    }),
    rule(
      61,
      ALWAYS,
      "Delivers messages in order, even if many arrive in one TCP segment.",
      async (trial, peer) => {
        const tags = Array.from({ length: 100 }, (_, n) => n);
        const call = (tag: number) => peer.frameOf(peer.controlTo(trial.process), peer.request(tag, 1));
        peer.wire.write(raw(...tags.map((tag) => peer.wire.framed(call(tag)))));
        for (const tag of tags) {
          const signal = await peer.take("the answer to a call", matching("send", { to: peer.self }));
          if (!isAnswer(signal, tag))
            throw new Deviation(`The answers are out of order. Expected answer ${tag} next.`);
        }
      },
    ),
    rule(
      62,
      ALWAYS,
      "Answers net_adm:ping/1, which consists of a monitor on net_kernel and an is_auth call.",
      async (_trial, peer) => {
        const ref = peer.newRef();
        if (peer.has("DIST_MONITOR_NAME")) peer.signal("MONITOR_P", { to: "net_kernel", ref });
        expectSame("The answer", await peer.call("net_kernel", tuple("is_auth", peer.local.name)), "yes");
        if (peer.got(matching("down", { ref }))) throw new Deviation("The node sent 'DOWN' for net_kernel.");
      },
    ),
  ],
};
