import { IsthmusError, isIsthmusError, parseNodeName } from "@isthmus/wire";
import { plainNodeName } from "@isthmus/wire/internal";
import { parseConfig } from "../../config/config.ts";
import type { ConfigProblem } from "../../config/problem.ts";
import { isthmusError } from "../../errors.ts";
import { printable } from "../../printable.ts";
import { COOKIE_VARIABLE, userCookie, withNode } from "../../running-node.ts";
import { EXIT } from "../exit-status.ts";
import { forAnyRelease } from "../init/release-id.ts";
import { quotedPath, starterConfig } from "../init/starter-config.ts";
import { type FoundCluster, survey } from "../init/survey.ts";
import { type AccessOptions, accessOf } from "../node-access.ts";

/**
 * `isthmus init shop1@host billing1@host`: prints a starter configuration for the clusters of these nodes.
 * @param given the command's arguments, each a node name or `CLUSTER=NODE`
 * @throws IsthmusError `CLUSTERS_MISSING`, or any error from connecting to a node
 */
export async function init(given: readonly string[], options: AccessOptions): Promise<number> {
  const clusters = new Map<string, FoundCluster>();
  for (const one of given) {
    const [, named, written] = /^(?:([A-Za-z][\w.-]*)=)?(.*)$/s.exec(one)!;
    const { full: node, name } = parseNodeName(plainNodeName(written!));
    const id =
      named ??
      (forAnyRelease(name)
        .replace(/[^A-Za-z]*$/, "")
        .replace(/^[^A-Za-z]+|[^\w.-]/g, "") ||
        "cluster");
    const own = `${id.toUpperCase().replace(/\W/g, "_")}_COOKIE`;
    const { cookieFile } = options;
    // A cluster's own variable comes first, because the flag applies to all clusters.
    const variable = (cookieFile === undefined ? [own, COOKIE_VARIABLE] : [own]).find(
      (key) => process.env[key],
    );
    const fromFile = cookieFile === undefined ? "{ home: true }" : `{ file: ${quotedPath(cookieFile)} }`;
    const cookie = variable === undefined ? fromFile : `\${${variable}}`;
    const cluster = clusters.getOrInsertComputed(id, () => ({
      id,
      cookie,
      nodes: [],
      skipped: [],
      processes: [],
    }));
    const access = accessOf(
      options,
      variable === undefined ? userCookie(cookieFile, own) : process.env[variable]!,
    );
    await withNode(node, access, (_, call) => survey(cluster, node, call)).catch((error: unknown) => {
      throw naming(node, error);
    });
  }
  if (clusters.size < 2)
    throw isthmusError(
      "CLUSTERS_MISSING",
      "All these nodes seem to belong to one cluster, but a bridge needs two clusters. Add a node of the other cluster, or name each node's cluster: isthmus init shop=app@10.0.0.5 billing=app@10.1.0.5",
    );
  const text = starterConfig([...clusters.values()], options);
  console.log([...(await whyRefused(text)), text].join("\n"));
  return EXIT.OK;
}

/** Comments that say what keeps the file from starting, such as a cookie that both clusters have. */
async function whyRefused(text: string): Promise<string[]> {
  try {
    await parseConfig(text, { file: "isthmus.yaml" });
    return [];
  } catch (error) {
    if (!isIsthmusError(error) || error.code !== "CONFIG_INVALID") throw error;
    const problems = error.context["problems"] as readonly ConfigProblem[];
    return problems.map(({ key, message }) => printable(`# Not ready to start: ${key} ${message}`));
  }
}

/** Says which of the nodes an error is about. A handshake's error, for example, speaks only of "the peer". */
function naming(node: string, error: unknown): unknown {
  if (!isIsthmusError(error)) return error;

  const { code, message, context, cause } = error;
  const advice = /\bTLS\b/.test(message)
    ? " The --tls flags apply to all nodes, so if only one cluster uses TLS, write the file by hand."
    : "";
  return new IsthmusError(code, `Cannot inspect ${node}. ${message}${advice}`, { context, cause });
}
