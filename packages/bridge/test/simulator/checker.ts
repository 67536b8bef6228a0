// Judges a history against the guarantees in docs/guarantees.md. Each exception on that page is a condition here.
import { Pid, Reference } from "@isthmus/etf";
import { pidKey } from "@isthmus/etf/raw";
import type { Actor, History, Relation, Sent, Violation } from "./history.ts";
import { bridgeName, clusterOf } from "./topology.ts";
import { isOverdue, type World } from "./world.ts";

export function check(world: World): Violation[] {
  const rules = [
    order,
    downIsLast,
    noprocNotExecuted,
    noSilentGap,
    stableTarget,
    everythingEnds,
    nothingFails,
  ];
  return rules.flatMap((rule) => [...rule(world.history, world)]);
}

const violation = (rule: string, text: string, step: number, ...about: Actor[]): Violation => ({
  rule,
  text,
  step,
  about,
});

const addressKey = (to: Sent["to"]): string =>
  to instanceof Pid ? pidKey(to) : to instanceof Reference ? "alias" : `${to.name.text} ${to.node.text}`;

/** Rules never deny a pid, nor the name `orders` at the bridge's own node. */
const isAllowed = ({ to }: { to: Sent["to"] }): boolean =>
  to instanceof Pid || (to.name?.text === "orders" && to.node.text.startsWith("to_"));

/** Signals from one process to one receiver through one node name arrive at most once, and in order. */
function* order({ sent, faults }: History, { topology }: World) {
  // A bridge that restarts cannot know what is still in flight on the connections of its old mirrors.
  const mayBeLate = (earlier: Sent, later: Sent): boolean =>
    topology.mirrorOf(earlier.from.process.node.name) !== undefined &&
    faults.some(({ kind, step }) => kind === "bridge" && earlier.step < step && step < later.step);
  const last = new Map<string, { id: number; step: number }>();
  for (const { id, from, connection, arrivals } of sent)
    for (const { by, step } of arrivals) {
      if (by === undefined) continue;
      const key = `${from.label} ${by.label} ${connection.peer}`;
      const previous = last.get(key);
      const before = previous && mayBeLate(sent[previous.id], sent[id]) ? undefined : previous;
      if (before?.id === id) yield violation("at most once", `#${id} arrived twice`, step, from, by);
      // The exit signals of one process have no order among themselves.
      else if (before?.step > step && sent[before.id].kind !== "exit")
        yield violation("order", `#${id} overtook #${before.id}`, before.step, from, by);
      if (!(before?.step > step)) last.set(key, { id, step });
    }
}

/** When a node is lost, `noconnection` for one of its processes comes after all that the process had sent before. */
function* downIsLast({ sent, relations, faults }: History, { topology }: World) {
  if (faults.some(({ kind }) => kind === "mirrors")) return;
  for (const { owner, target, end, step } of relations) {
    if (target === undefined || end?.how !== "noconnection") continue;
    // If anything else has failed, that may be what the DOWN reports.
    const causes = faults.filter(
      (fault) => fault.step < end.step && !["exit", "stall", "reload"].includes(fault.kind),
    );
    if (causes.length !== 1 || causes[0].kind !== "restart" || causes[0].node !== target.process.node.name)
      continue;
    for (const { id, from, arrivals, connection } of sent) {
      const late = from === target && arrivals.find((one) => one.by === owner && one.step > end.step);
      const isSameName =
        connection.peer ===
        (topology.mirrorOf(owner.process.node.name) ?? bridgeName(clusterOf(target.process.node.name)));
      if (late && isSameName && step < causes[0].step)
        yield violation(
          "DOWN is last",
          `#${id} arrived after the DOWN of its sender`,
          late.step,
          owner,
          target,
        );
    }
  }
}

function* noprocNotExecuted({ relations, renamed, faults }: History) {
  for (const { kind, owner, to, request, end, step } of relations) {
    const run = kind === "call" && end?.how === "noproc" && request.arrivals.find(({ by }) => by);
    if (!run) continue;
    // As in one cluster, a server can register between the monitor and the request.
    const isNew = !(to instanceof Pid) && renamed.some((one) => one.name === to.name.text && one.step > step);
    if (
      !isNew &&
      !faults.some((fault) => fault.kind === "restart" && fault.node === run.by.process.node.name)
    )
      yield violation(
        "noproc means not executed",
        `call #${request.id} ran`,
        Math.max(run.step, end.step),
        owner,
      );
  }
}

/** If a message is lost and a later one arrives, the monitors and links that the two processes had at the time have fired. */
function* noSilentGap({ sent, relations }: History) {
  for (const lost of sent) {
    if (lost.arrivals.length > 0 || !["message", "call"].includes(lost.kind) || !isAllowed(lost)) continue;
    const { from, to } = lost;
    const key = addressKey(to);
    const later = sent.find(
      (one) => one.id > lost.id && one.from === from && addressKey(one.to) === key && one.arrivals[0]?.by,
    );
    if (later === undefined) continue;
    const { by, step } = later.arrivals[0];
    const lasting = relations.filter((one) => isLasting(one) && one.step < lost.step);
    const forward = lasting.find(
      (one) => one.owner === from && addressKey(one.to) === key && one.end === undefined,
    );
    const isBackSilent = lasting.some(
      (one) => one.owner === by && lost.watchedBy.includes(one.number) && !(one.end?.step < step),
    );
    const text = `#${lost.id} was lost and #${later.id} arrived`;
    if (forward !== undefined && from.process.isAlive)
      yield violation(
        "no silent gap",
        `${text}, but the sender's ${forward.kind} never fired`,
        Infinity,
        from,
        by,
      );
    else if (isBackSilent)
      yield violation("no silent gap", `${text} before the receiver's monitor fired`, step, from, by);
  }
}

const isLasting = ({ kind }: Relation): boolean => kind === "monitor" || kind === "link";

/** While a process monitors a name, its messages to that name reach one server. */
function* stableTarget({ sent, relations, faults }: History) {
  if (faults.some(({ kind }) => kind === "unregister")) return;
  for (const { kind, owner, to, end, step } of relations) {
    if (kind !== "monitor" || to instanceof Pid || end !== undefined || !owner.process.isAlive) continue;
    const mine = sent.filter(
      (one) => one.from === owner && one.step > step && addressKey(one.to) === addressKey(to),
    );
    const servers = new Set(mine.flatMap(({ arrivals }) => arrivals.map(({ by }) => by)));
    if (servers.size > 1)
      yield violation("stable target", `${owner.label} was moved to another server`, Infinity, owner);
  }
}

function* everythingEnds({ relations }: History) {
  for (const relation of relations.filter(isOverdue)) {
    const { kind, owner, target, request } = relation;
    const what = request === undefined ? `${kind} of ${target.label}` : `${kind} #${request.id}`;
    yield violation("everything ends", `${owner.label}'s ${what} never ended`, Infinity, owner, target);
  }
}

/** Without a fault or a limit, every allowed message arrives and every allowed call is answered. */
function* nothingFails({ sent, relations, faults }: History, { topology }: World) {
  const isHarmless = ({ kind }) => kind === "stall" || kind === "reload";
  if (!faults.every(isHarmless) || topology.maxWaitingBytes < 2 ** 26 || sent.some((one) => one.isOversized))
    return;
  const isGone = ({ receiver }: Sent) => receiver?.process.isAlive === false;
  for (const one of sent)
    if (one.kind !== "exit" && isAllowed(one) && !isGone(one) && !one.arrivals.some(({ by }) => by))
      yield violation("nothing fails", `#${one.id} did not reach a process`, Infinity, one.from);
  for (const { kind, owner, to, end, request } of relations) {
    const mustWork =
      kind === "call" ? isAllowed(request) : kind === "spawn" && to.node.text.startsWith("to_");
    if (mustWork && end !== undefined && end.how !== "answered" && end.how !== "exited")
      yield violation("nothing fails", `${kind} #${request.id} ended with ${end.how}`, end.step, owner);
  }
}
