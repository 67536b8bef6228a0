// The language of scenarios. A scenario is a short history that is written down, and so needs no seed:
//
//   sites, mirrors: server sends, waits at billing; caller monitors name, is refused at shop
//
// It may begin with a setting. Each step is an action, and may add the fate of the action's signal in the
// bridge. The caller is on the shop's node. The server is the process behind the exported name `orders`, and
// the bystander is another process on its node.
import { atom } from "@isthmus/etf";
import type { Stage } from "./stage.ts";
import { bridgeName, CLUSTERS } from "./topology.ts";
import type { Worker } from "./workload.ts";

/** `balanced` gives billing a second node that has the name too. */
const SETTINGS = ["sites", "mirrors", "trusted", "balanced"];
const FATE = /^(?:(request|answer) )?(waits|is refused)(?: at (shop|billing))?$/;

const at = (name: string, cluster: string) => ({ name: atom(name), node: atom(bridgeName(cluster)) });
export const ORDERS = at("orders", "shop");

interface Action {
  act(stage: Stage): unknown;
  /** The fates that the search tries, besides passing at once. A written scenario can use any. */
  readonly fates?: readonly string[];
}

const BOTH = ["waits", "is refused"];
const OF_CALL = [...BOTH, "answer waits"];

function sized(worker: Worker, size: Worker["size"], to): void {
  worker.size = size;
  worker.send(to);
  worker.size = undefined;
}

/** The actions that every search uses. */
const COMMON: Record<string, Action> = {
  "caller casts": { act: ({ caller }) => caller.send(ORDERS), fates: BOTH },
  "caller calls": { act: ({ caller }) => caller.call(ORDERS), fates: OF_CALL },
  "caller monitors name": { act: ({ caller }) => caller.monitor(ORDERS), fates: BOTH },
  "caller monitors pid": { act: ({ caller, serverPid }) => caller.monitor(serverPid), fates: BOTH },
  "caller links": { act: ({ caller, serverPid }) => caller.link(serverPid), fates: BOTH },
  "caller unlinks": { act: ({ caller, serverPid }) => caller.unlink(serverPid) },
  "server sends": { act: ({ server, callerPid }) => server.send(callerPid), fates: BOTH },
  "bystander sends": { act: ({ bystander, callerPid }) => bystander.send(callerPid), fates: ["waits"] },
  "server exits": { act: (stage) => stage.exitServer() },
  "oldest goes on": { act: ({ held }) => held.shift()?.() },
  "newest goes on": { act: ({ held }) => held.pop()?.() },
};

/** The actions that `--wide` adds. */
const RARE: Record<string, Action> = {
  "caller sends to pid": { act: ({ caller, serverPid }) => caller.send(serverPid), fates: BOTH },
  "caller calls pid": { act: ({ caller, serverPid }) => caller.call(serverPid), fates: OF_CALL },
  "caller calls rex": { act: ({ caller }) => caller.call(at("rex", "shop")), fates: OF_CALL },
  "caller spawns": { act: ({ caller, serverPid }) => caller.spawn(serverPid.node), fates: BOTH },
  "caller casts too much": { act: ({ caller }) => sized(caller, "oversized", ORDERS) },
  "caller demonitors": { act: ({ caller }) => caller.demonitor() },
  "caller exits": { act: ({ caller }) => caller.exit() },
  "server calls": { act: ({ server }) => server.call(at("orders", "billing")), fates: BOTH },
  "server monitors": { act: ({ server, callerPid }) => server.monitor(callerPid), fates: BOTH },
  "server links": { act: ({ server, callerPid }) => server.link(callerPid), fates: BOTH },
  "server unlinks": { act: ({ server, callerPid }) => server.unlink(callerPid) },
  "server sends much": { act: ({ server, callerPid }) => sized(server, "huge", callerPid), fates: ["waits"] },
  "server exits for good": { act: (stage) => stage.exitServer(false) },
  "oldest is dropped": { act: (stage) => stage.dropOldest() },
  "caller's node reads slowly": { act: (stage) => stage.slowDown(stage.caller) },
  "caller's node disconnects": { act: (stage) => stage.disconnect(stage.caller) },
  "server's node disconnects": { act: (stage) => stage.disconnect(stage.server) },
  "server's node restarts": { act: (stage) => stage.restart() },
};

/**
 * The actions that only written scenarios use, because they take long, change the setting or add little to a
 * search.
 */
const SPECIAL: Record<string, Action> = {
  "server's node halts": { act: (stage) => stage.halt() },
  "server's node restarts unnoticed by mirrors": { act: (stage) => stage.restart("mirrors") },
  "server's node halts unnoticed by the bridge": { act: (stage) => stage.halt("bridge") },
  "caller sends too much to pid": { act: ({ caller, serverPid }) => sized(caller, "oversized", serverPid) },
  "server's node disconnects from the mirror": {
    act: (stage) => stage.disconnect(stage.server, stage.callerPid.node.text),
  },
  "mirror's connection is cut": { act: (stage) => stage.cutMirror() },
  "caller's node notices closing late": { act: (stage) => stage.delayClosing() },
  "mirror cannot connect": { act: (stage) => stage.blockMirror() },
  "mirrors start": { act: (stage) => stage.startMirrors() },
};

export interface Step {
  readonly text: string;
  readonly act: Action["act"];
  readonly actor: "caller" | "server" | "bystander" | undefined;
  readonly fate?: {
    readonly isRefused: boolean;
    /** The cluster from which the signal comes, and the site of the bridge in which it meets its fate. */
    readonly from: string;
    readonly site: string;
    /** A call is a monitor and then a request. This spares the monitor. */
    readonly isMessage: boolean;
  };
}

export function readStep(text: string): Step {
  const [name, fate] = text.split(", ");
  const action = COMMON[name] ?? RARE[name] ?? SPECIAL[name];
  const [, part, what, site = "shop"] = FATE.exec(fate ?? "") ?? [];
  if (action === undefined || (fate !== undefined && what === undefined))
    throw new Error(`"${text}" is not a step. The steps are listed in steps.ts.`);
  const actor = /^(caller|server|bystander)\b/.exec(name)?.[1];
  const isOfBilling = (actor === "server" || actor === "bystander") !== (part === "answer");
  const from = isOfBilling ? "billing" : "shop";
  const isRefused = what === "is refused";
  return {
    text,
    act: action.act,
    actor,
    fate: what && { isRefused, from, site, isMessage: part !== undefined },
  };
}

export function readSetting(text: string): string[] {
  const setting = text === "" ? [] : text.split(", ");
  const unknown = setting.find((word) => !SETTINGS.includes(word));
  if (unknown !== undefined)
    throw new Error(`"${unknown}" is not one of the settings ${SETTINGS.join(", ")}.`);
  return setting;
}

export interface Scenario {
  readonly setting: readonly string[];
  readonly steps: readonly Step[];
}

export function readScenario(text: string): Scenario {
  const [steps, setting = ""] = text.split(": ").toReversed();
  return { setting: readSetting(setting), steps: steps.split("; ").map(readStep) };
}

export function writeScenario({ setting, steps }: Scenario): string {
  return `${setting.join(", ")}${setting.length > 0 ? ": " : ""}${steps.map(({ text }) => text).join("; ")}`;
}

/** Every sequence of exactly this many steps, except those with a step that would do nothing. */
export function* sequences(length: number, setting: readonly string[], isWide: boolean): Generator<Step[]> {
  const places = setting.includes("sites") ? CLUSTERS.map((site) => ` at ${site}`) : [""];
  const all = Object.entries({ ...COMMON, ...(isWide && RARE) })
    .flatMap(([name, { fates = [] }]) => [
      name,
      ...fates.flatMap((fate) => places.map((place) => `${name}, ${fate}${place}`)),
    ])
    .map(readStep);
  function* after(before: Step[]): Generator<Step[]> {
    if (before.length === length) yield before;
    else for (const step of all) if (isUseful(before, step)) yield* after([...before, step]);
  }
  yield* after([]);
}

function isUseful(before: readonly Step[], { text, actor }: Step): boolean {
  const count = (part: string) => before.filter((one) => one.text.includes(part)).length;
  const waiting = count("waits") - count("goes on") - count("is dropped");
  if (text.startsWith("oldest")) return waiting > 0;
  if (text.startsWith("newest")) return waiting > 1;
  if (count(`${actor} exits`) > 0) return false;
  if (text.includes("unlinks")) return count(`${actor} links`) > count(`${actor} unlinks`);
  return !text.includes("demonitors") || count("caller monitors") > 0;
}
