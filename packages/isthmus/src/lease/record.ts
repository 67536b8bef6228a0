// Reads and builds Kubernetes `Lease` objects. The Consul lease stores the same objects as JSON.

import { isthmusError } from "../errors.ts";

/** A `Lease` of `coordination.k8s.io/v1`. Fields that we do not use are written back unchanged. */
export type LeaseObject = Readonly<Record<string, unknown>>;

/** The fields of a Lease that decide who holds it, interpreted as in client-go's leader election. */
export interface LeaseRecord {
  /** Empty after a release. */
  readonly holder: string;
  /** The record's fields joined into one string. The string changes with every renewal. */
  readonly text: string;
  /**
   * How long the record stays valid without a change, in milliseconds. Undefined if the record does not say.
   */
  readonly validMs: number | undefined;
}

// the API stores these numbers as int32
const MAX_INTEGER = 2 ** 31 - 1;

/** Checks that a response is a Lease with a `resourceVersion`. @throws IsthmusError `LEASE_FAILED` */
export function leaseObject(value: unknown): LeaseObject {
  const object = members(value);
  const { resourceVersion } = members(object["metadata"]);
  // Require a version, because a write without a version would overwrite concurrent changes.
  if (typeof resourceVersion === "string" && resourceVersion !== "") return object;
  throw isthmusError(
    "LEASE_FAILED",
    "The service's answer is not a Lease object. Check the service's address.",
  );
}

export function leaseRecord(object: LeaseObject): LeaseRecord {
  const spec = members(object["spec"]);
  const { holderIdentity, leaseDurationSeconds: seconds, acquireTime, renewTime } = spec;
  const holder = typeof holderIdentity === "string" ? holderIdentity : "";
  const known = typeof seconds === "number" && seconds > 0;
  // client-go releases a lease by writing an empty holder and a duration of one second. We accept only this
  // combination as a release. After any other edit, the previous holder may still be active.
  const released = holder === "" && known && seconds <= 1;
  return {
    holder,
    text: JSON.stringify([holder, seconds, acquireTime, renewTime, transitions(spec)]),
    validMs: released ? 0 : known ? seconds * 1000 : undefined,
  };
}

/**
 * Builds the Lease that `holder` writes to acquire or renew it.
 * @param object the current Lease. Its `resourceVersion` makes the API reject our write if another write came
 * first
 * @param time see {@link microTime}
 */
export function heldLease(object: LeaseObject, holder: string, ttlMs: number, time: string): LeaseObject {
  const spec = members(object["spec"]);
  const renewal = spec["holderIdentity"] === holder;
  return {
    ...object,
    spec: {
      ...spec,
      holderIdentity: holder,
      leaseDurationSeconds: Math.ceil(ttlMs / 1000),
      acquireTime: renewal ? spec["acquireTime"] : time,
      renewTime: time,
      leaseTransitions: renewal ? transitions(spec) : Math.min(transitions(spec) + 1, MAX_INTEGER),
    },
  };
}

/** The annotation that stores the state which one holder passes to the next. */
const STATE = "isthmus/state";

export function leaseState(object: LeaseObject): string | undefined {
  const state = members(members(object["metadata"])["annotations"])[STATE];
  return typeof state === "string" ? state : undefined;
}

/** Returns a copy of the Lease with `state` in its annotation. */
export function withState(object: LeaseObject, state: string | undefined): LeaseObject {
  if (state === undefined) return object;
  const metadata = members(object["metadata"]);
  const annotations = { ...members(metadata["annotations"]), [STATE]: state };
  return { ...object, metadata: { ...metadata, annotations } };
}

/** Returns a copy of the Lease with another `resourceVersion`. */
export function withVersion(object: LeaseObject, version: string | number): LeaseObject {
  return { ...object, metadata: { ...members(object["metadata"]), resourceVersion: String(version) } };
}

/** The Lease to write for a release. */
export function freeLease(object: LeaseObject, time: string): LeaseObject {
  const spec = members(object["spec"]);
  return {
    ...object,
    spec: { ...spec, holderIdentity: "", leaseDurationSeconds: 1, acquireTime: time, renewTime: time },
  };
}

/** The Lease to create when there is none. */
export function newLease(
  metadata: { readonly name: string; readonly namespace: string },
  holder: string,
  ttlMs: number,
  time: string,
): LeaseObject {
  const kind = { apiVersion: "coordination.k8s.io/v1", kind: "Lease", metadata };
  // `heldLease` adds 1, so the first holder starts with 0 transitions.
  return heldLease({ ...kind, spec: { leaseTransitions: -1 } }, holder, ttlMs, time);
}

/**
 * Returns the current time in the API's MicroTime format. The microseconds come from a counter, which makes
 * every write differ. They need not be accurate, because contenders only check whether the value has changed.
 */
export function microTime(count: number): string {
  return `${new Date().toISOString().slice(0, -1)}${String(count % 1000).padStart(3, "0")}Z`;
}

function transitions(spec: LeaseObject): number {
  const { leaseTransitions: count } = spec;
  return typeof count === "number" && Number.isSafeInteger(count) ? count : 0;
}

function members(value: unknown): LeaseObject {
  return typeof value === "object" && value !== null && !Array.isArray(value) ? (value as LeaseObject) : {};
}
