import { isIPv4 } from "node:net";
import { matchesAny, type NamePattern } from "../node-names.ts";

/** A pattern whose host stands for IP addresses, such as `app*@10.0.0.*`. */
const ADDRESS_PATTERN = /@\d+\.[\d.]*[*?][\d.*?]*$/;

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
