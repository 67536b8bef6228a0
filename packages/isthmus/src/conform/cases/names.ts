import { FLAG } from "@isthmus/dist-handshake";
import type { Pid } from "@isthmus/etf";
import { ALWAYS, define, type Section } from "../case.ts";
import { type Identity, nameMessage, prove, readStatus } from "../handshake.ts";
import { isAnswer, NotAsked, Peer, termOf } from "../peer.ts";
import { pid, port, ref, tuple } from "../terms.ts";
import { PLAIN_FLAGS, type Trial } from "../trial.ts";
import { Deviation } from "../wire.ts";
import { refusesFirst } from "./handshake.ts";

/** Connects as a node that asks to be assigned a dynamic name. */
async function named(trial: Trial): Promise<Peer> {
  const { name: host } = trial.subject.home;
  const asking = trial.local({ name: host, creation: 0, flags: PLAIN_FLAGS | FLAG.NAME_ME });
  const wire = await trial.open();
  wire.frame(nameMessage(asking));
  const status = Buffer.from(await readStatus(wire), "latin1");
  const end = status.length < 12 ? 0 : 8 + status.readUInt16BE(6);
  if (!status.toString().startsWith("named:") || status.length < end + 4)
    throw new Deviation('Expected the status "named:", followed by a node name and a creation.');
  const local = { ...asking, name: status.toString("utf8", 8, end), creation: status.readUInt32BE(end) };
  if (!local.name.endsWith(`@${host}`) || local.creation === 0)
    throw new Deviation(
      `Expected a name that ends in @${host} and a nonzero creation, but got ${local.name} and ${local.creation}.`,
    );
  return new Peer(wire, local, await prove(wire, local));
}

/** Skips a case if the node does not assign dynamic names. Case 2.4 already reports that failure. */
function notNamed(error: unknown): never {
  throw error instanceof Deviation ? new NotAsked("The node does not assign dynamic node names.") : error;
}

export const NAMES: Section = {
  name: "names",
  title: "the names of other nodes",
  cases: [
    define("2.1", ALWAYS, "Refuses a node name that does not have the form name@host.", (trial) => {
      const { home, prefix } = trial.subject;
      const names = {
        "nothing before the @": `@${home.name}`,
        "nothing after the @": `${prefix}@`,
        "two @": `${prefix}@a@${home.name}`,
      };
      return trial.each(names, (name) => refusesFirst(trial, nameMessage(trial.local({ name }))));
    }),
    define("2.2", ALWAYS, "Accepts a name of 255 characters.", async (trial) => {
      await trial.answers(await trial.connect({ name: trial.local().name.padStart(255, "x") }));
    }),
    define("2.3", ALWAYS, "Treats node names as case-sensitive.", async (trial) => {
      const lower = await trial.connect();
      await trial.answers(await trial.connect({ name: lower.local.name.replace("c", "C") }));
      await trial.answers(lower);
    }),
    define("2.4", "23", "Assigns a dynamic name and a creation when we set the flag NAME_ME.", named),
    define(
      "2.5",
      "23",
      "Assigns different dynamic names to nodes that are connected at the same time.",
      async (trial) => {
        const first = await named(trial).catch(notNamed);
        await trial.answers(first);
        const { name } = (await named(trial)).local;
        if (name === first.local.name) throw new Deviation(`Two nodes got the name ${name}.`);
      },
    ),
    define("2.6", "23", "Changes the creation when it reuses a dynamic name.", async (trial) => {
      const seen: Identity[] = [];
      while (seen.length < 4) {
        const peer = await named(trial).catch(notNamed);
        const { name, creation } = peer.local;
        if (seen.some((other) => other.name === name && other.creation === creation))
          throw new Deviation(`Two nodes got the name ${name} with the creation ${creation}.`);
        seen.push(peer.local);
        await peer.close();
      }
    }),
    // This case is marked as dangerous because JInterface 1.13 accepts no more connections after it.
    define(
      "2.7",
      ALWAYS,
      "Refuses a name without @.",
      (trial) => refusesFirst(trial, nameMessage(trial.local({ name: trial.subject.prefix }))),
      { onRequest: "dangerous" },
    ),
  ],
};

/**
 * Returns the echo process's pid with a different creation, as if the pid dated from before a restart of the
 * node.
 */
async function earlier(trial: Trial, peer: Peer): Promise<Buffer> {
  const { node, id, serial, creation } = termOf(await trial.echoPid(peer)) as Pid;
  return pid(node.text, id, serial, creation === 5 ? 6 : 5);
}

export const CREATIONS: Section = {
  name: "creations",
  title: "each incarnation of a node has its own pids",
  cases: [
    define("3.1", "23", "Sends a nonzero creation in its challenge.", async (trial) => {
      if ((await trial.connect()).node.creation === 0) throw new Deviation("The node's creation is 0.");
    }),
    define(
      "3.2",
      "23",
      "Uses the same node name and creation in its pids as in its challenge.",
      async (trial) => {
        const peer = await trial.connect();
        const { node, creation } = termOf(await trial.echoPid(peer)) as Pid;
        if (node.text !== peer.node.name || creation !== peer.node.creation)
          throw new Deviation(
            `The echo process's pid belongs to ${node.text} with creation ${creation}, but the handshake announced ${peer.node.name} with creation ${peer.node.creation}.`,
          );
      },
    ),
    define("3.3", "23", "Keeps all 32 bits of the creation in pids, references and ports.", async (trial) => {
      const peer = await trial.connect();
      const all = (creation: number) =>
        tuple(pid("a@b", 1, 2, creation), ref("a@b", creation, [1, 2, 3]), port("a@b", 1n, creation));
      await trial.each({ 4: 4, "2^32-1": 2 ** 32 - 1 }, (creation) => trial.echoes(peer, all(creation)));
    }),
    define("3.4", ALWAYS, "Echoes a local pid with an old creation unchanged.", async (trial) => {
      const peer = await trial.connect();
      await trial.echoes(peer, await earlier(trial, peer));
    }),
    define("3.5", ALWAYS, "Drops a message to a local pid with an old creation.", async (trial) => {
      const peer = await trial.connect();
      peer.signal("SEND", { to: await earlier(trial, peer), body: peer.request("old", 1) });
      await trial.answers(peer);
      if (peer.got((signal) => isAnswer(signal, "old")))
        throw new Deviation("The message was delivered, although the pid had an old creation.");
    }),
    define("3.6", ALWAYS, "Replies noproc when we link to a pid with an old creation.", async (trial) => {
      const peer = await trial.connect();
      const to = await earlier(trial, peer);
      peer.signal("LINK", { to });
      await peer.expect("exit", {}, { from: to, to: peer.self, body: "noproc" });
    }),
    define("3.7", ALWAYS, "Replies noproc when we monitor a pid with an old creation.", async (trial) => {
      const peer = await trial.connect();
      const monitor = peer.newRef();
      peer.signal("MONITOR_P", { to: await earlier(trial, peer), ref: monitor });
      await peer.expect("down", { ref: monitor }, { to: peer.self, body: "noproc" });
    }),
    define("3.8", ALWAYS, "Answers a node that has restarted with a new creation.", async (trial) => {
      const before = await trial.connect();
      await trial.echoes(before, 1);
      await before.close();
      await trial.echoes(await trial.connect({ name: before.local.name, creation: 1000 }), 2);
    }),
  ],
};
