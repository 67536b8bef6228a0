// Extracts pod addresses from Pods, Endpoints and EndpointSlices, and turns them into the host part of node
// names.

import { isIP } from "node:net";
import { asObject, asObjects, asText, type JsonObject } from "../json.ts";

/** The kinds of API objects that can provide pod addresses. */
export const LOOKUPS = ["endpoints", "pods", "endpoint_slices"] as const;

/** One of {@link LOOKUPS}. */
export type Lookup = (typeof LOOKUPS)[number];

/**
 * The values of the `condition` option, which selects the pods to use. The table shows what each value means
 * for each kind of object.
 *
 * | | pods | endpoints | endpoint_slices |
 * |---|---|---|---|
 * | `ready` | running, condition Ready, not being deleted | `addresses` | `ready`, not `terminating` |
 * | `serving` | running, condition Ready, even while being deleted | `addresses` | `serving` |
 * | `running` | running, not being deleted | also `notReadyAddresses` | not `terminating` |
 * | `any` | all with an address | also `notReadyAddresses` | all |
 */
export const CONDITIONS = ["ready", "serving", "running", "any"] as const;

/** One of {@link CONDITIONS}. */
export type Condition = (typeof CONDITIONS)[number];

/** The address of a pod. */
export interface PodAddress {
  readonly ip: string;
  readonly namespace: string;
  /** The pod's host name within its service. Pods of a StatefulSet have such a name. */
  readonly hostname?: string | undefined;
  /** The service under which the host name resolves in DNS. */
  readonly service?: string | undefined;
  /** The pod's name, used to recognize a pod that has both an IPv4 and an IPv6 address. */
  readonly pod?: string | undefined;
}

const LABEL = /^[a-z0-9]([-a-z0-9]{0,61}[a-z0-9])?$/;

/**
 * Returns `value` if it is a DNS label (RFC 1123), as the names of namespaces, services and hosts must be.
 */
export function asLabel(value: unknown): string | undefined {
  return typeof value === "string" && LABEL.test(value) ? value : undefined;
}

/**
 * Extracts the pod addresses from one API object, and skips invalid entries.
 * @param family which address to use for a dual-stack pod
 */
export function addressesOf(
  lookup: Lookup,
  object: JsonObject,
  condition: Condition,
  family: 4 | 6 | undefined,
): readonly PodAddress[] {
  if (lookup === "pods") return ofPod(object, condition, family);
  return lookup === "endpoints" ? ofEndpoints(object, condition) : ofSlice(object, condition);
}

/**
 * Keeps one address per pod, because a node has only one name. A pod appears several times if it has both an
 * IPv4 and an IPv6 address, or if several services select it. Entries from a StatefulSet's headless service
 * have a host name, and are preferred.
 * @param family the preferred address family
 * @param needsName whether node names use the host name. If not, only the family matters
 */
export function onePerPod(
  addresses: readonly PodAddress[],
  family: 4 | 6 = 4,
  needsName = true,
): readonly PodAddress[] {
  const chosen = new Map<string, PodAddress>();
  for (const address of addresses) {
    const { namespace, pod, ip } = address;
    const key = pod === undefined ? ip : `${namespace}/${pod}`;
    const other = chosen.get(key);
    const named = needsName
      ? Number(address.hostname !== undefined) - Number(other?.hostname !== undefined)
      : 0;
    const fits = Number(isIP(ip) === family) - Number(other !== undefined && isIP(other.ip) === family);
    if (other === undefined || named > 0 || (named === 0 && fits > 0)) chosen.set(key, address);
  }
  return [...chosen.values()];
}

/**
 * Guesses whether the node names of dual-stack pods use IPv4 or IPv6. Names are usually built from
 * `status.podIP`, which is in the cluster's primary family, but EndpointSlices do not say which family is
 * primary. So we use the family of the address in our own node name. If our name has no pod address, we use
 * the family of the `kubernetes` service's address, which is always the primary family.
 */
export function likelyFamily(ownHost: string, apiHost = ""): 4 | 6 {
  const isPodAddress = isIP(ownHost) !== 0 && !/^(127\.|::1$)/.test(ownHost);
  return isIP(isPodAddress ? ownHost : apiHost) === 6 ? 6 : 4;
}

function ofPod(pod: JsonObject, condition: Condition, family: 4 | 6 | undefined): readonly PodAddress[] {
  const metadata = asObject(pod["metadata"]);
  const spec = asObject(pod["spec"]);
  const status = asObject(pod["status"]);
  if (!podMatches(metadata, status, condition)) return [];
  const all = asObjects(status["podIPs"]).map(({ ip }) => asText(ip));
  const wanted = family === undefined ? undefined : all.find((ip) => ip !== undefined && isIP(ip) === family);
  return address(wanted ?? status["podIP"], metadata["namespace"], {
    hostname: asLabel(spec["hostname"]),
    service: asLabel(spec["subdomain"]),
    pod: asText(metadata["name"]),
  });
}

function podMatches(metadata: JsonObject, status: JsonObject, condition: Condition): boolean {
  if (condition === "any") return true;
  if (status["phase"] !== "Running") return false;
  const leaving = asText(metadata["deletionTimestamp"]) !== undefined;
  if (condition === "running") return !leaving;
  const ready = asObjects(status["conditions"]).some(
    (one) => one["type"] === "Ready" && one["status"] === "True",
  );
  return ready && (condition === "serving" || !leaving);
}

function ofEndpoints(endpoints: JsonObject, condition: Condition): readonly PodAddress[] {
  const metadata = asObject(endpoints["metadata"]);
  const onlyReady = condition === "ready" || condition === "serving";
  const lists = onlyReady ? ["addresses"] : ["addresses", "notReadyAddresses"];
  const entries = asObjects(endpoints["subsets"]).flatMap((subset) =>
    lists.flatMap((key) => asObjects(subset[key])),
  );
  return entries.flatMap((entry) => {
    // A manually added address has no targetRef.
    const target = asObject(entry["targetRef"]);
    return address(entry["ip"], target["namespace"] ?? metadata["namespace"], {
      hostname: asLabel(entry["hostname"]),
      service: asLabel(metadata["name"]),
      pod: asText(target["name"]),
    });
  });
}

function ofSlice(slice: JsonObject, condition: Condition): readonly PodAddress[] {
  const metadata = asObject(slice["metadata"]);
  const service = asLabel(asObject(metadata["labels"])["kubernetes.io/service-name"]);
  return asObjects(slice["endpoints"]).flatMap((endpoint) => {
    if (!endpointMatches(asObject(endpoint["conditions"]), condition)) return [];
    const target = asObject(endpoint["targetRef"]);
    const { addresses } = endpoint;
    // Use only the first address. The API treats an endpoint's addresses as interchangeable, and a node has
    // only one name.
    return address(
      Array.isArray(addresses) ? addresses[0] : undefined,
      target["namespace"] ?? metadata["namespace"],
      {
        hostname: asLabel(endpoint["hostname"]),
        service,
        pod: asText(target["name"]),
      },
    );
  });
}

/**
 * If a condition is missing, `ready` and `serving` default to true and `terminating` to false
 * (discovery.k8s.io/v1).
 */
function endpointMatches(conditions: JsonObject, condition: Condition): boolean {
  const { ready, serving, terminating } = conditions;
  // With `publishNotReadyAddresses`, the controller also reports a terminating pod as ready.
  if (condition === "ready") return ready !== false && terminating !== true;
  if (condition === "serving") return serving !== false;
  return condition === "any" || terminating !== true;
}

/** Returns a list with the pod's address, or an empty list if the address is invalid. */
function address(
  ip: unknown,
  namespace: unknown,
  rest: Omit<PodAddress, "ip" | "namespace">,
): readonly PodAddress[] {
  const label = asLabel(namespace);
  if (typeof ip !== "string" || isIP(ip) === 0 || label === undefined) return [];
  return [{ ip, namespace: label, ...rest }];
}

/**
 * The forms that a node name's host can take: the IP address, the pod's DNS name, or its host name within a
 * service.
 */
export const MODES = ["ip", "dns", "hostname"] as const;

/** How addresses become the host part of node names. */
export interface Naming {
  readonly mode: (typeof MODES)[number];
  /** The service name for `mode: hostname`. @default the service that the pod belongs to */
  readonly serviceName?: string | undefined;
  /** The cluster's DNS domain, such as `cluster.local`. */
  readonly domain: string;
}

/**
 * Returns the host part of a pod's node name. Depending on the mode, it looks like `10.0.0.5`,
 * `10-0-0-5.shop.pod.cluster.local` or `web-0.web.shop.svc.cluster.local` (Kubernetes DNS specification, 2.3
 * and 2.5).
 * @returns undefined if the mode is `hostname` and the pod has no host name or no service
 */
export function hostOf({ ip, namespace, hostname, service }: PodAddress, naming: Naming): string | undefined {
  const { mode, domain, serviceName = service } = naming;
  if (mode === "ip") return ip;
  if (mode === "dns") return `${ip.replaceAll(/[.:]/g, "-")}.${namespace}.pod.${domain}`;
  if (hostname === undefined || serviceName === undefined) return undefined;
  return `${hostname}.${serviceName}.${namespace}.svc.${domain}`;
}
