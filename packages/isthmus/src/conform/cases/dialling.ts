import { expandFlags, MANDATORY_25 } from "@isthmus/dist-handshake";
import { ALWAYS, define, type Section } from "../case.ts";
import {
  admit,
  challengeMessage,
  type Identity,
  type Local,
  prove,
  readName,
  readReply,
} from "../handshake.ts";
import { Peer } from "../peer.ts";
import { raw, tuple } from "../terms.ts";
import type { Trial } from "../trial.ts";
import { Deviation, type Wire } from "../wire.ts";
import { greeted } from "./handshake.ts";

/** A connection that the node has opened, and on which it has sent its name. */
interface Attempt {
  readonly wire: Wire;
  readonly local: Local;
  readonly node: Identity;
}

async function attempt(trial: Trial, local = beside(trial, "greater")): Promise<Attempt> {
  const wire = await (await trial.dialled(local))();
  return { wire, local, node: await readName(wire) };
}

/** Checks that the message that made the node connect arrives on this connection. */
async function delivers({ wire, local, node }: Attempt): Promise<void> {
  await new Peer(wire, local, node).expect("send", { to: "inbox" }, { body: tuple("hello", 1) });
}

async function accepted(one: Attempt, status: string, challenge?: number): Promise<void> {
  one.wire.frame(raw("s", status));
  await admit(one.wire, one.local, challenge);
  await delivers(one);
}

export const DIALLING: Section = {
  name: "dialling",
  title: "the node connects to us",
  cases: [
    define(
      "11.1",
      "23",
      "Connects when it has a message to send, announces its name and the mandatory flags, and delivers the message.",
      async (trial) => {
        const one = await attempt(trial);
        const { name, flags } = one.node;
        if (name !== trial.subject.node || (expandFlags(flags) & MANDATORY_25) !== MANDATORY_25)
          throw new Deviation(`The node sent the name ${name}, and the flags 0x${flags.toString(16)}.`);
        await accepted(one, "ok", 2 ** 32 - 1);
      },
    ),
    define("11.2", ALWAYS, 'Aborts the handshake on the status "not_allowed".', async (trial) => {
      const { wire } = await attempt(trial);
      wire.frame(raw("snot_allowed"));
      await trial.refuses(wire);
    }),
    define(
      "11.3",
      ALWAYS,
      'Answers the status "alive" with "true" when it has no such connection. OTP does so on the first attempt.',
      async (trial) => {
        const local = beside(trial, "greater");
        const accept = await trial.dialled(local);
        // a node may first answer "false", then connect under another name to check whether its own name is a duplicate
        for (let n = 0; n < 3; n++) {
          const wire = await accept().catch((error: unknown) => {
            throw n === 0 ? error : new Deviation('The node answered "false", and did not connect again.');
          });
          const node = await readName(wire);
          if (node.name === trial.subject.node) {
            wire.frame(raw("salive"));
            if ((await wire.next('"true" or "false"')).equals(raw("strue"))) {
              await admit(wire, local);
              return delivers({ wire, local, node });
            }
          }
          wire.socket.destroy();
        }
        throw new Deviation('The node never answered "true".');
      },
    ),
    define(
      "11.4",
      ALWAYS,
      "Aborts the handshake when the challenge has a different name than the one it dialed.",
      async (trial) => {
        const { wire } = await attempt(trial);
        wire.frame(raw("sok"));
        wire.frame(challengeMessage(trial.local(), 1));
        await trial.refuses(wire);
      },
    ),
    define(
      "11.5",
      "25",
      "Aborts the handshake when the challenge lacks the mandatory flags.",
      async (trial) => {
        const { wire, local } = await attempt(trial);
        wire.frame(raw("sok"));
        wire.frame(challengeMessage({ ...local, flags: 0n }, 1));
        await trial.refuses(wire);
      },
    ),
    define("11.6", ALWAYS, "Aborts the handshake on a wrong digest, and delivers nothing.", async (trial) => {
      const { wire, local } = await attempt(trial);
      wire.frame(raw("sok"));
      wire.frame(challengeMessage(local, 1));
      await readReply(wire, local, 1);
      wire.frame(raw("a", Buffer.alloc(16)));
      await trial.refuses(wire);
    }),
  ],
};

/**
 * Creates one of our nodes with a name that sorts before or after the tested node's name ("-" sorts before "@", and "_"
 * after it). Runs against different nodes can register these names with the same epmd.
 */
function beside(trial: Trial, order: "less" | "greater"): Local {
  const own = trial.subject.node.split("@")[0];
  return trial.local({ name: `${own}${order === "less" ? "-" : "_"}${trial.local().name}` });
}

export const SIMULTANEOUS: Section = {
  name: "simultaneous",
  title: "both nodes connect at the same time, and the greater name wins",
  cases: [
    define(
      "12.1",
      ALWAYS,
      'While connecting to a node with a lesser name, answers that node with "nok" and continues its own attempt.',
      async (trial) => {
        const one = await attempt(trial, beside(trial, "less"));
        await greeted(trial, one.local, "nok");
        await accepted(one, "ok_simultaneous");
      },
    ),
    define(
      "12.2",
      ALWAYS,
      'While connecting to a node with a greater name, answers that node with "ok_simultaneous" and uses its connection.',
      async (trial) => {
        const { local } = await attempt(trial, beside(trial, "greater"));
        const wire = await greeted(trial, local, "ok_simultaneous");
        await delivers({ wire, local, node: await prove(wire, local) });
      },
    ),
    define(
      "12.3",
      ALWAYS,
      'After the status "nok", waits for the other node to connect, and delivers its message on that connection.',
      async (trial) => {
        const { wire: own, local } = await attempt(trial, beside(trial, "greater"));
        own.frame(raw("snok"));
        await own.closesWithin(100);
        await (await trial.connect(local)).expect("send", { to: "inbox" }, { body: tuple("hello", 1) });
      },
    ),
  ],
};
