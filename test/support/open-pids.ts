// Many tests send plain messages, or call, monitor and link to pids. The boundary denies all of that until
// the options allow it, as "Clusters that trust each other" in the manual describes.
import type { Bridge, BridgeOptions, GroupOptions, PolicyRule } from "@isthmus/bridge";
import { PHOENIX_PUBSUB_SCOPE } from "@isthmus/core";
import { startRiskyBridge } from "./risky-bridges.ts";

type Entries = Partial<Pick<BridgeOptions, "routes" | "groups" | "policy">>;

/** Changes a test's options before the bridge gets them. */
export type Adapt = <Options extends Entries>(options: Options) => Options;

/** Leaves the options as the test wrote them. */
export const asWritten: Adapt = (options) => options;

/** The operations of a route whose server also gets plain messages. */
export const ANY_MESSAGE = ["call", "cast", "info", "reply", "monitor"] as const;

/** The rule that opens the pids of every cluster. */
export const OPEN_PIDS: PolicyRule = { action: "allow", pid: true };

/** Rules that let requests to `orders`, and all answers, contain funs. */
export const FUNS: readonly PolicyRule[] = [
  { action: "allow", names: ["orders"], funs: true },
  { ...OPEN_PIDS, funs: true },
];

/** The rule that opens pids, as an item of `policy` in a file. */
export const OPEN_PIDS_YAML = "{ action: allow, pid: true, accept_warnings: open_pid }";

/** Allows plain messages to each name and group whose entry has no `operations`. Pids stay closed. */
export function withPlainMessages<Options extends Entries>(options: Options): Options {
  const { routes, groups, policy } = options;
  const widened = (entry) => ({ operations: ANY_MESSAGE, ...entry });
  return {
    ...options,
    ...(routes && { routes: routes.map((route) => (route.function ? route : widened(route))) }),
    ...(groups && {
      groups: groups.map((entry) => (isPubSub(entry) ? entry : { operations: ["info"], ...entry })),
    }),
    ...(policy && {
      policy: policy.map((rule) => (rule.action === "allow" && rule.names ? widened(rule) : rule)),
    }),
  };
}

/** Like {@link withPlainMessages}, and also opens pids after the other rules. */
export function withOpenPids<Options extends Entries>(options: Options): Options {
  const { policy = [], ...widened } = withPlainMessages(options);
  return { ...widened, policy: [...policy, OPEN_PIDS] } as Options;
}

/** Makes each reload of a bridge pass its options through `adapt`, as its start has done. */
export function adaptReloads(bridge: Bridge, adapt: Adapt): Bridge {
  const reload = bridge.reload.bind(bridge);
  bridge.reload = (options) => reload(adapt(options));
  return bridge;
}

/** Starts a bridge whose options, and those of its reloads, pass through `adapt`. */
export async function startAdapted(options: BridgeOptions, adapt: Adapt = withOpenPids): Promise<Bridge> {
  return adaptReloads(await startRiskyBridge(adapt(options)), adapt);
}

function isPubSub({ scope }: GroupOptions): boolean {
  return scope === PHOENIX_PUBSUB_SCOPE;
}
