/**
 * The bridge as a library: links Erlang and Elixir clusters without merging them. The command `isthmus run` uses it.
 * @module @isthmus/bridge
 */
export { Bridge, startBridge } from "./bridge.ts";
export type { BridgeStatus, ClusterStatus, NodeStatus } from "./bridge-status.ts";
export {
  checkOptions,
  nodeProblem,
  type OptionProblem,
} from "./check-options.ts";
export { dialledNodes } from "./connections/dialled-nodes.ts";
export type { DirectConnection } from "./connections/isolation-watch.ts";
export { BRIDGE_ERROR_CODES, type BridgeErrorCode } from "./errors.ts";
export type { GroupStatus } from "./groups/group-entry.ts";
export { type PhoenixPubSubGroups, phoenixPubSub } from "./groups/phoenix-pubsub.ts";
export { withImplied } from "./implied-entries.ts";
export type { MirrorStatus } from "./mirror/mirror-entry.ts";
export type { CheckedOptions } from "./option-warnings.ts";
export {
  type Balance,
  type BridgeLimits,
  type BridgeOptions,
  type ClusterOptions,
  DEFAULT_BRIDGE_LIMITS,
  DEFAULT_MAX_MIRRORS,
  type DiscoveryOptions,
  type GroupOptions,
  isRemote,
  type MirrorOptions,
  type OwnClusterOptions,
  type PairOptions,
  type PolicyMode,
  type PolicyRule,
  type ReloadOptions,
  type RemoteClusterOptions,
  type RouteOptions,
  type TakeoverOptions,
} from "./options.ts";
export type { RuleCount } from "./policy/policy.ts";
export type { RouteNameStatus } from "./router/route-names.ts";
export type { SiteOptions, TrunkOptions } from "./sites/options.ts";
export type { OtlpOptions, TracingOptions } from "./tracing/options.ts";
export type { ExportStatus } from "./tracing/otlp.ts";
export type { CallPart, SlowCall } from "./tracing/slowest.ts";
export type { CallFacts, Outcome } from "./tracing/span.ts";
export type { TracingStatus } from "./tracing/tracer.ts";
export type { AdvisedDenial } from "./traffic/advise.ts";
export type { AuditRecord, Denial, DenialCount } from "./traffic/denials.ts";
export type { TapOptions, TappedMessage } from "./traffic/tap.ts";
export { DURATION_BOUNDS, type TrafficStatus } from "./traffic/traffic.ts";
