import type { IsthmusError } from "@isthmus/wire";
import { withoutContext } from "./errors.ts";
import type { Discovery, Endpoints, StrategyContext } from "./strategy.ts";

interface Part {
  /** The nodes that this lookup last reported, or undefined before its first result. */
  nodes: readonly string[] | undefined;
  endpoints?: Endpoints | undefined;
  error: IsthmusError | undefined;
}

/** A handle for one of the lookups that {@link MergedNodes} combines. */
export interface NodesPart {
  /** The context through which this lookup reports its results. */
  readonly context: StrategyContext;
  /** Removes this lookup and its nodes from the merged result. */
  remove(): void;
}

/**
 * Merges the nodes of several lookups into one report. If a lookup fails, the nodes from its last result are
 * kept.
 */
export class MergedNodes {
  readonly #context: StrategyContext;
  readonly #parts = new Set<Part>();
  #reported: string | undefined;

  constructor(context: StrategyContext) {
    this.#context = context;
  }

  /**
   * Adds a lookup.
   * @param nodes the lookup's initial nodes. Pass `[]` for a lookup that reports only failures. Otherwise the
   * merged result would wait for that lookup's first list.
   */
  add(nodes?: readonly string[]): NodesPart {
    const part: Part = { nodes, error: undefined };
    this.#parts.add(part);
    return {
      context: { ...this.#context, report: (discovery) => this.#update(part, discovery) },
      remove: () => {
        if (this.#parts.delete(part) && part.nodes !== undefined) this.#report();
      },
    };
  }

  #update(part: Part, discovery: Discovery): void {
    if (!this.#parts.has(part) || this.#context.signal.aborted) return;
    part.error = discovery.ok ? undefined : discovery.error;
    if (discovery.ok) Object.assign(part, { nodes: discovery.nodes, endpoints: discovery.endpoints });
    else if (this.#context.compat) part.nodes = [];
    else if (this.#context.keepsConnections && discovery.error.context["empty"] && this.#hasOthers(part))
      // The error's `empty` flag would make the topology forget nodes. Remove the flag, because the other
      // lookups may still have nodes.
      Object.assign(part, {
        nodes: [],
        endpoints: undefined,
        error: withoutContext(discovery.error, "empty"),
      });
    this.#report(part.error);
  }

  #hasOthers(part: Part): boolean {
    return [...this.#parts].some((other) => other !== part && (other.nodes?.length ?? 0) > 0);
  }

  /** @param failure the failure that caused the report */
  #report(failure?: IsthmusError): void {
    const parts = [...this.#parts];
    const error = parts.find((part) => part.error !== undefined)?.error;
    const nodes = [...new Set(parts.flatMap((part) => part.nodes ?? []))].sort();
    const ports = parts.flatMap((part) => Object.entries(part.endpoints ?? {}));
    const text = [...nodes, ...ports.map(([, { port }]) => port)].join(" ");
    // Do not report an empty or a final list while some lookups have not answered yet, because they may still
    // find nodes.
    const waiting = parts.some((part) => part.nodes === undefined);
    const nothing = waiting && (text === "" || this.#context.once) && this.#reported === undefined;
    const changed = !nothing && (error === undefined || text !== this.#reported);
    if (changed) {
      this.#reported = text;
      const endpoints = ports.length > 0 && { endpoints: Object.fromEntries(ports) };
      this.#context.report({ ok: true, nodes, ...endpoints, ...(waiting && { partial: true }) });
    }
    // Report the failure after the nodes, because the topology's status shows the most recent report.
    const current = failure ?? (changed ? error : undefined);
    if (current !== undefined) this.#context.report({ ok: false, error: current });
  }
}
