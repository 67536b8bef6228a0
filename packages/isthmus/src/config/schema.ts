import { DEFAULT_BRIDGE_LIMITS } from "@isthmus/bridge";
import * as v from "valibot";
import { leaseSchema } from "./availability.ts";
import { clusterSchema } from "./cluster.ts";
import { groupSchema, mirrorSchema, pairSchema, routeSchema, ruleSchema } from "./routing.ts";
import {
  about,
  flag,
  limitsOf,
  log,
  map,
  mapOf,
  oneOf,
  oneOrMany,
  port,
  shutdown,
  text,
} from "./schema-types.ts";
import { tracingSchema } from "./tracing.ts";
import { trunkSchema } from "./trunk.ts";

// Each message is the rest of a sentence that starts with the key. valibot's own messages are for programmers.

const listOf = <T extends v.GenericSchema>(item: T, what: string) =>
  v.optional(v.array(item, `must be a list of ${what}.`), []);

const CLUSTER = v.pipe(
  v.string(),
  v.regex(
    /^[A-Za-z][\w.-]*$/,
    "is not a valid name of a cluster. Use a letter, then letters, digits, _, - and dots.",
  ),
);

/** The configuration of `isthmus run`, with all that can be said about each part by itself. */
export const wholeSchema = map({
  clusters: about(
    "The clusters, by names of your choice: at least two, one of them at this site.",
    mapOf(clusterSchema, "must be a map of names to clusters.", CLUSTER),
  ),
  routes: about(
    "Processes of one cluster that another one can use by their registered names.",
    listOf(routeSchema, "routes"),
  ),
  mirrors: about("Nodes that stand for the nodes of another cluster.", listOf(mirrorSchema, "mirrors")),
  groups: about(
    "Process groups (`pg`) of one cluster that another one can see.",
    listOf(groupSchema, "groups"),
  ),
  pairs: about("Clusters that trust each other fully.", listOf(pairSchema, "pairs of clusters")),
  policy: about(
    "Rules: the first one that matches a signal decides. If none matches, the routes decide.",
    listOf(ruleSchema, "rules"),
  ),
  policy_mode: about(
    "`enforce`, or `log`: forward also what the rules deny, and log it.",
    v.optional(oneOf("enforce", "log"), "enforce"),
  ),
  trunk: about("The connections with bridges of other sites.", v.optional(trunkSchema)),
  high_availability: about(
    "Several bridges with the same configuration, of which the one that holds the lease is active.",
    v.optional(leaseSchema),
  ),
  admin: about(
    "An HTTP server with the console, health, metrics and status. Default: none.",
    v.optional(
      map({
        listen: about(
          "Where the server listens.",
          v.optional(
            map({
              host: about("Address of the server.", v.optional(text("an address"), "127.0.0.1")),
              port: about(
                "Port of the server; `0` is any free port, which the log shows.",
                v.optional(port(0), 4390),
              ),
            }),
            {},
          ),
        ),
        hosts: about(
          "Host names that clients use for it, such as `bridge.internal`. Addresses and `localhost` need no entry. A request with another name gets the status 421, so that web pages cannot read it.",
          v.optional(oneOrMany(text("the name of a host"))),
        ),
        socket: about(
          "Path of a Unix socket with the same pages, which only the user of the bridge can open. There `isthmus tap` shows the content of messages.",
          v.optional(text("the path of a Unix socket")),
        ),
      }),
    ),
  ),
  tracing: about(
    "Makes spans of calls, for OpenTelemetry and the console. What is missing here is taken from the `OTEL_*` variables. Default: none.",
    v.optional(tracingSchema),
  ),
  limits: about(
    "Limits for each cluster.",
    v.optional(
      map(
        limitsOf(DEFAULT_BRIDGE_LIMITS, 1, {
          maxMessageBytes: "Longest message, in bytes. A longer one is answered with `system_limit`.",
          maxIdentities: "Incarnations of other clusters' nodes that a cluster can know.",
          maxRelations:
            "Links, monitors and unanswered function calls of a cluster. Each needs 1 KB of memory.",
          maxWaitingBytes: "Bytes that wait for nodes of a cluster which are being connected.",
        }),
      ),
    ),
  ),
  watch_config: about(
    "`true`: reload this file when it changes, not only on SIGHUP.",
    v.optional(flag, false),
  ),
  state_file: about(
    "A file with which pids of other clusters stay valid when the bridge restarts. It contains a key, and only its owner can read it. Each bridge needs its own. A relative path starts from this file's folder. Default: none.",
    v.optional(text("the path of a file")),
  ),
  log: about("The log, on standard output.", v.optional(log, {})),
  shutdown: about("What happens on SIGTERM and SIGINT.", v.optional(shutdown, {})),
});
