import { strategiesError } from "../errors.ts";
import { asObject, asText, type JsonObject } from "../json.ts";
import { type ApiAccess, statusOf } from "./access.ts";
import { pathOf, type Selection } from "./list.ts";

/** Describes how a watch request ended. */
export interface WatchEnd {
  /**
   * - `closed`: the watch ended normally, and the next watch continues from `version`
   * - `expired`: `version` is too old to resume from, so the objects must be listed again
   * - `forbidden`: the service account is not allowed to watch
   * - `failed`: the watch failed with `error`, and the next watch may continue from `version`
   */
  readonly how: "closed" | "expired" | "forbidden" | "failed";
  /** The resourceVersion of the last event. */
  readonly version: string;
  /** Whether the watch delivered at least one event. */
  readonly useful: boolean;
  readonly error?: unknown;
}

/**
 * We ask the API to end each watch after this many seconds. If a watch stays silent for longer, its
 * connection is dead.
 */
const WATCH_SECONDS = 120;
/** The extra time that a slow API server gets to end the watch. */
const GRACE_MS = 15_000;

/**
 * Watches the selected objects, starting at the resourceVersion `from`. Errors are returned in the result.
 * The promise rejects only if `signal` is aborted.
 * @param onChange see {@link Inventory.change}
 */
export async function watch(
  api: Pick<ApiAccess, "lines">,
  selection: Selection,
  options: { readonly from: string; readonly signal: AbortSignal },
  onChange: (object: JsonObject, isGone: boolean) => void,
): Promise<WatchEnd> {
  const { from, signal } = options;
  let version = from;
  let useful = false;
  const query = {
    labelSelector: selection.selector,
    watch: "true",
    allowWatchBookmarks: "true",
    resourceVersion: version,
    timeoutSeconds: String(WATCH_SECONDS),
  };
  const onLine = (line: string): void => {
    const { type, object: changed } = asObject(parse(line));
    const object = asObject(changed);
    if (type === "ERROR") throw failure(object);
    if (type === "ADDED" || type === "MODIFIED" || type === "DELETED") onChange(object, type === "DELETED");
    else if (type !== "BOOKMARK") return;
    version = asText(asObject(object["metadata"])["resourceVersion"]) ?? version;
    useful = true;
  };
  try {
    await api.lines(pathOf(selection), query, { signal, silenceMs: WATCH_SECONDS * 1000 + GRACE_MS }, onLine);
    return { how: "closed", version, useful };
  } catch (error) {
    if (signal.aborted) throw signal.reason;
    const status = statusOf(error);
    const how = status === 410 ? "expired" : status === 403 ? "forbidden" : "failed";
    return { how, version, useful, error };
  }
}

function parse(line: string): unknown {
  try {
    return JSON.parse(line);
  } catch (cause) {
    const message =
      "A watch event from the Kubernetes API is not JSON. Check any proxy between this process and the API server.";
    throw strategiesError("HTTP_BODY_INVALID", message, { cause });
  }
}

/** Converts the Status object of an ERROR event into an error. */
function failure({ code, message, details }: JsonObject): Error {
  const why = asText(message)?.slice(0, 500) ?? "no reason was given";
  return strategiesError("DISCOVERY_FAILED", `The Kubernetes API ended the watch: ${why}.`, {
    context: {
      status: typeof code === "number" ? code : 500,
      retryAfter: asObject(details)["retryAfterSeconds"],
    },
  });
}
