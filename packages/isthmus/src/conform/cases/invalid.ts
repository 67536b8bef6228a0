import { ALWAYS, type Case, define, type Section } from "../case.ts";
import { CONTROLS, type ControlName, type Field, type Kind } from "../controls.ts";
import { HEADER, isAnswer, type Peer } from "../peer.ts";
import { atom, bytesOf, int, list, NIL, type Part, pid, raw, tuple, u16, u32 } from "../terms.ts";
import type { Trial } from "../trial.ts";
import { Closed, Deviation } from "../wire.ts";

const NAMES = Object.keys(CONTROLS) as ControlName[];
const MISSING = "isthmus_conform_missing";
const THIRD_NODE_PID = pid("other@host", 1, 0, 4);
/** Signals that create or end a link or monitor between two processes. */
const RELATIONS: readonly Kind[] = ["link", "exit", "exit2", "monitor", "demonitor", "unlink", "unlink_ack"];

/** Defines a case that expects the node to close the connection for each variant. */
function closes(
  number: string,
  since: string,
  what: string,
  variants: (trial: Trial) => Record<string, (peer: Peer) => void>,
): Case {
  return define(number, since, `Closes the connection on ${what}.`, (trial) =>
    trial.each(variants(trial), (send) => trial.closesOn(send)),
  );
}

/**
 * Builds one variant per control message in `names`. The variant sends the message after `change` has altered
 * its elements.
 */
function changed(
  names: readonly ControlName[],
  change: (elements: Part[], name: ControlName) => Part[],
): Record<string, (peer: Peer) => void> {
  const send = (name: ControlName) => (peer: Peer) => {
    const { flag, hasPayload } = CONTROLS[name];
    peer.needs(flag);
    const to = name.startsWith("REG_") ? MISSING : name.startsWith("ALIAS_") ? peer.newRef() : peer.missing;
    peer.send(tuple(...change(peer.elements(name, { to }), name)), hasPayload ? NIL : undefined);
  };
  return Object.fromEntries(names.map((name) => [name, send(name)]));
}

/**
 * Builds one variant per control message in `names`. The variant sends the message with `field` set to
 * `value`.
 */
function having(
  names: readonly ControlName[],
  field: Field,
  value: Part,
): Record<string, (peer: Peer) => void> {
  return changed(names, (elements, name) =>
    elements.map((element, index) => (CONTROLS[name].fields[index - 1] === field ? value : element)),
  );
}

function mapped<T>(
  variants: Record<string, T>,
  send: (peer: Peer, variant: T) => void,
): Record<string, (peer: Peer) => void> {
  return Object.fromEntries(
    Object.entries(variants).map(([name, one]) => [name, (peer: Peer) => send(peer, one)]),
  );
}

const ofKinds = (kinds: readonly Kind[]) => NAMES.filter((name) => kinds.includes(CONTROLS[name].kind));

export const INVALID: Section = {
  name: "invalid",
  title: "invalid signals",
  cases: [
    closes("8.1", ALWAYS, "an unknown operation code", () =>
      mapped<Part>(
        { 0: 0, 9: 9, 14: 14, 255: 255, "-1": -1, "2^80": 2n ** 80n, "an atom": "send" },
        (peer, op) => peer.send(tuple(op, peer.self, peer.missing), NIL),
      ),
    ),
    closes("8.2", ALWAYS, "a control message that is not a tuple with an operation code", () =>
      mapped(
        { "{}": tuple(), "a list": list([6, 1]), "a number": int(6), "no term": raw(255) },
        (peer, control) => peer.send(control, NIL),
      ),
    ),
    closes("8.3", ALWAYS, "a control message that lacks its last element", () =>
      changed(NAMES, (elements) => elements.slice(0, -1)),
    ),
    closes("8.4", ALWAYS, "an extra element in any control message except ALTACT_SIG_SEND", () =>
      changed(
        NAMES.filter((name) => name !== "ALTACT_SIG_SEND"),
        (elements) => [...elements, 1],
      ),
    ),
    closes("8.5", ALWAYS, "a REG_SEND that has no payload", (trial) => ({
      REG_SEND: (peer) => peer.send(peer.controlTo(trial.process)),
    })),
    closes("8.6", ALWAYS, "a number as the receiver of any control message except LINK", () =>
      having(
        NAMES.filter((name) => name !== "LINK" && CONTROLS[name].fields.includes("to")),
        "to",
        1,
      ),
    ),
    closes("8.7", ALWAYS, "a link, monitor or exit signal whose sender is on a third node", () =>
      having(ofKinds(RELATIONS), "from", THIRD_NODE_PID),
    ),
    closes("8.8", ALWAYS, "a link or monitor whose target is on a third node", () =>
      having(["LINK", "MONITOR_P"], "to", THIRD_NODE_PID),
    ),
    closes("8.9", "23.3", "an UNLINK_ID whose id is not between 1 and 2^64-1", () =>
      mapped({ 0: 0n, "-1": -1n, "2^64": 2n ** 64n }, (peer, id) => peer.signal("UNLINK_ID", { id })),
    ),
    closes("8.10", "28", "ALTACT_SIG_SEND with invalid flags", () =>
      mapped({ "both the alias flag and the name flag": 12, "-1": -1 }, (peer, flags) =>
        peer.signal("ALTACT_SIG_SEND", { flags, to: MISSING }),
      ),
    ),
    closes("8.11", ALWAYS, "a distribution header that was not negotiated", () => ({
      "a header without atoms": (peer) => peer.wire.frame(HEADER, peer.controlTo(MISSING), NIL),
    })),
    closes("8.12", ALWAYS, "a message that is not a valid term", (trial) => {
      const terms = {
        "an atom that is not UTF-8": raw(119, 2, 0xff, 0xfe),
        "an atom of 256 letters": raw(118, u16(256), "a".repeat(256)),
        "a NaN float": raw(70, 127, 248, Buffer.alloc(6)),
        "a map with a duplicate key": raw(116, u32(2), ...[1, 1, 1, 2].map(bytesOf)),
        "a reference of 6 words": raw(90, u16(6), atom("a@b"), u32(4), Buffer.alloc(24)),
      };
      return mapped(terms, (peer, term) =>
        peer.send(peer.controlTo(trial.process), peer.request("tag", term)),
      );
    }),
    // An unknown tag could be valid in a later release, so a node is allowed to keep the connection open.
    define(
      "8.13",
      ALWAYS,
      "Does not deliver a message with an unknown term tag. Closing the connection is allowed.",
      async (trial) => {
        const peer = await trial.connect();
        peer.send(peer.controlTo(trial.process), peer.request("tag", raw(255)));
        await trial.answers(peer).catch((error: unknown) => {
          if (!(error instanceof Closed)) throw error;
        });
        if (peer.got((signal) => isAnswer(signal, "tag")))
          throw new Deviation("The message was delivered to the echo process.");
      },
    ),
    {
      ...closes("8.14", ALWAYS, "a truncated message", (trial) =>
        mapped({ "a list": raw(108, u32(2), int(1)), "a binary": raw(109, u32(100), 0) }, (peer, term) =>
          peer.send(peer.controlTo(trial.process), peer.request("tag", term)),
        ),
      ),
      // This can crash C nodes, because erl_interface's decoders do not check for the end of their buffer.
      onRequest: "dangerous",
    },
  ],
};
