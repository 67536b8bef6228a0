import { isIsthmusError } from "@isthmus/wire";
import { strategiesError } from "../errors.ts";
import { asObject, asObjects, asText, type JsonObject } from "../json.ts";
import { type ApiAccess, type Query, statusOf } from "./access.ts";
import { Inventory } from "./inventory.ts";
import type { Lookup, PodAddress } from "./lookup.ts";

/** The objects to list and to watch. */
export interface Selection {
  readonly lookup: Lookup;
  readonly namespace: string;
  /** A label selector. */
  readonly selector: string;
}

/** The number of objects per page. */
const PAGE_SIZE = 500;
const MAX_PAGES = 1000;

/** Returns the API path that lists the selected kind of object. */
export function pathOf({ lookup, namespace }: Selection): string {
  const group = lookup === "endpoint_slices" ? "/apis/discovery.k8s.io/v1" : "/api/v1";
  return `${group}/namespaces/${encodeURIComponent(namespace)}/${resourceOf(lookup)}`;
}

/** Returns the resource name that Roles and API paths use for a kind of object, such as `endpointslices`. */
export function resourceOf(lookup: Lookup): string {
  return lookup.replace("_", "");
}

/** The result of listing all pages. */
export interface Listed {
  readonly inventory: Inventory;
  /** The resourceVersion to start a watch from. */
  readonly version: string | undefined;
}

/**
 * Lists the selected objects, page by page.
 * @param options `cached` allows an older list from the API server's cache (`resourceVersion=0`)
 * @param read returns the addresses of one object
 * @throws IsthmusError the same errors as {@link ApiAccess.json}, and `DISCOVERY_FAILED` if the request is
 * forbidden (with `context.status`) or the response is not a list
 */
export async function list(
  api: Pick<ApiAccess, "json">,
  selection: Selection,
  options: { readonly cached: boolean; readonly signal: AbortSignal },
  read: (object: JsonObject) => readonly PodAddress[],
): Promise<Listed> {
  const { cached, signal } = options;
  const whole: Query = { labelSelector: selection.selector, ...(cached ? { resourceVersion: "0" } : {}) };
  try {
    try {
      return await pages(api, selection, { ...whole, limit: String(PAGE_SIZE) }, signal, new Inventory(read));
    } catch (error) {
      // 410 means that the paging token has expired. Retry without paging, which needs no token.
      if (statusOf(error) !== 410) throw error;
      return await pages(api, selection, whole, signal, new Inventory(read));
    }
  } catch (error) {
    throw explained(error, selection);
  }
}

async function pages(
  api: Pick<ApiAccess, "json">,
  selection: Selection,
  first: Query,
  signal: AbortSignal,
  inventory: Inventory,
): Promise<Listed> {
  // Omit resourceVersion for later pages. They inherit it from the first page, and the API rejects it as a
  // parameter.
  const { resourceVersion: _, ...always } = first;
  const path = pathOf(selection);
  let query = first;
  for (let count = 0; count < MAX_PAGES; count++) {
    const { items, metadata } = asObject(await api.json(path, query, signal));
    // Go encodes an empty list as null.
    if (!Array.isArray(items) && items !== null) {
      throw failed(`${path} did not answer with a list. Check that master points to a Kubernetes API.`);
    }
    for (const object of asObjects(items)) inventory.change(object);
    // To save memory, reduce each page's objects to their addresses right away.
    inventory.settle();
    const { continue: next, resourceVersion } = asObject(metadata);
    if (asText(next) === undefined) return { inventory, version: asText(resourceVersion) };
    query = { ...always, continue: next as string };
  }
  throw failed(`${path} has more than ${MAX_PAGES} pages. Check that master points to a Kubernetes API.`);
}

/** Adds advice to an error from the API. */
function explained(error: unknown, { lookup, namespace }: Selection): unknown {
  const status = statusOf(error);
  const resource = resourceOf(lookup);
  const why = reasonOf(error);
  const context = { status, resource, namespace };
  if (status === 401) {
    return failed(`The Kubernetes API rejected the token${why}. Check the service account.`, context, error);
  }
  if (status === 403) {
    const todo = `Give the service account a Role that allows get, list and watch on ${resource} in the namespace ${namespace}.`;
    return failed(`The Kubernetes API forbids listing ${resource}${why}. ${todo}`, context, error);
  }
  if (status === 404) {
    return failed(
      `The Kubernetes API has no ${resource}${why}. Choose another ip_lookup_mode.`,
      context,
      error,
    );
  }
  return error;
}

/** The `message` in the API's Status object. */
function reasonOf(error: unknown): string {
  const body = isIsthmusError(error) ? asText(error.context["body"]) : undefined;
  const message = /"message":\s*"((?:[^"\\\p{Cc}]|\\.)*)"/u.exec(body ?? "")?.[1];
  return message === undefined ? "" : `: ${message.replaceAll(/\\(.)/g, "$1")}`;
}

function failed(message: string, context: Readonly<Record<string, unknown>> = {}, cause?: unknown): Error {
  return strategiesError("DISCOVERY_FAILED", message, { cause, context });
}
