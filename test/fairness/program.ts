// The processes of a scene that must not share a thread with the calls that are measured: a bridge, and the
// nodes that misbehave. Started with what to do as JSON; ends when the process that started it does.
import type { Logger } from "@isthmus/wire";
import { withOpenPids } from "../support/open-pids.ts";
import { unchecked } from "../support/risky-bridges.ts";
import { MISBEHAVIOURS, type Misbehaviour, type Place } from "./misbehaviours.ts";

/** A bridge of the build at `packages`, or the misbehaving nodes of one cluster. */
export type Role =
  { readonly bridge: object; readonly modules: Readonly<Modules> } | { readonly place: Place };

export interface Modules {
  readonly bridge: string;
  readonly trunk: string;
}

const role = JSON.parse(process.argv[2]!) as Role;
process.once("disconnect", () => process.exit(0));
if ("place" in role) {
  // a frozen node keeps its name
  let nodes = 0;
  process.on("message", async (what: Misbehaviour) => {
    const name = `${what.replaceAll(/[^a-z0-9]/gi, "_")}_${++nodes}@127.0.0.1`;
    const failed = await MISBEHAVIOURS[what](role.place, name).then(() => undefined, String);
    process.send!({ what, failed });
  });
  process.send!("up");
} else {
  const { startBridge } = (await import(role.modules.bridge)) as typeof import("@isthmus/bridge");
  const { webSocket } = (await import(role.modules.trunk)) as typeof import("@isthmus/trunk");
  // a way to another site is a function, and comes as its address
  const options = JSON.parse(process.argv[2]!, (key, value) =>
    key === "open" ? [webSocket({ url: value, environment: {} })] : value,
  ).bridge as Parameters<typeof startBridge>[0];
  const bridge = await startBridge({ ...unchecked(withOpenPids(options)), logger: logger() });
  const billing = () => bridge.status().clusters.find(({ id }) => id === "billing")!;
  while (billing().connected.length === 0) await new Promise((resolve) => setTimeout(resolve, 20));
  process.send!("up");
}

/**
 * Prints why the bridge has lost its connection to the service, because that fails every node at once. With
 * ISTHMUS_LOG set, it prints all warnings.
 */
function logger(): Logger {
  const ignore = (): void => undefined;
  const print = (fields: object, message: string): void =>
    void process.stderr.write(`${message} ${JSON.stringify(fields).slice(0, 300)}\n`);
  const warn = (fields: { node?: unknown }, message: string): void => {
    const isLoss = message === "node disconnected" && /^(billing1@|isthmus-)/.test(String(fields.node));
    if (isLoss || process.env["ISTHMUS_LOG"] !== undefined) print(fields, message);
  };
  return { debug: ignore, info: ignore, warn, error: warn };
}
