import { isIPv4 } from "node:net";
import { matchesAny, type NamePattern } from "../node-names.ts";

/** A pattern whose host stands for IP addresses, such as `app*@10.0.0.*`. */
const ADDRESS_PATTERN = /@\d+\.[\d.]*[*?][\d.*?]*$/;

/**
 * Whether a pattern keeps out the hosts of strangers. The sender of a heartbeat chooses its own name, so only
 * the host counts. A host that ends in `*` also matches every domain that starts in the same way.
 */
export function restrictsHost(pattern: string): boolean {
  const [, host] = pattern.split("@");
  if (host === undefined) return false;
  if (ADDRESS_PATTERN.test(pattern)) return true;
  return host.includes("*") ? /\.[a-z][^*]*$/i.test(host) : /[a-z\d]/i.test(host);
}

/**
 * Whether `allowed_nodes` admits a node. A wildcard matches any characters, so a pattern for addresses would
 * also match `app@10.0.0.evil.example`. Such a pattern therefore counts only if the host is an IP address.
 */
export function isAllowed(node: string, patterns: readonly NamePattern[] | undefined): boolean {
  const hasAddress = isIPv4(node.slice(node.indexOf("@") + 1));
  const usable = patterns?.filter(
    (one) => hasAddress || typeof one !== "string" || !ADDRESS_PATTERN.test(one),
  );
  return matchesAny(node, usable);
}
