import { printable } from "../printable.ts";
import type { FormConfig } from "./config.ts";

/**
 * Describes what a configuration of `isthmus form` does, for `isthmus check`. It does not include the
 * warnings.
 */
export function describeFormConfig({ node, topologies }: FormConfig): string {
  return [
    "local node",
    `  ${node.name}, reached as ${node.as}${node.tls === undefined ? "" : " over TLS"}`,
    "",
    "topologies",
    ...Object.entries(topologies).map(([name, { strategy }]) => `  ${printable(name)}: ${strategy}`),
  ].join("\n");
}
