import type { IsthmusError } from "@isthmus/wire";
import { withoutContext } from "./errors.ts";
import type { Discovery, Endpoints, StrategyContext } from "./strategy.ts";

interface Part {
  /** Undefined until the first answer. */
  nodes: readonly string[] | undefined;
  endpoints?: Endpoints | undefined;
  error: IsthmusError | undefined;
}

/** A part of {@link MergedNodes}. */
export interface NodesPart {
  /** Receives the reports of this part. */
  readonly context: StrategyContext;
  /** Removes the part and its nodes. */
  remove(): void;
}

/** Merges the nodes of several lookups into one report. A lookup that fails keeps its last nodes. */
export class MergedNodes {
  readonly #context: StrategyContext;
  readonly #parts = new Set<Part>();
  #reported: string | undefined;

  constructor(context: StrategyContext) {
    this.#context = context;
  }

  /**
   * @param nodes pass `[]` for a part that only reports failures, so that the merged report does not wait for its nodes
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
      // only this part is empty, so the other parts' nodes must be kept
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
    // At the start, an empty list would wrongly claim that the parts that have not answered yet have no nodes.
    const waiting = parts.some((part) => part.nodes === undefined);
    const nothing = waiting && text === "" && this.#reported === undefined;
    const changed = !nothing && (error === undefined || text !== this.#reported);
    if (changed) {
      this.#reported = text;
      const endpoints = ports.length > 0 && { endpoints: Object.fromEntries(ports) };
      this.#context.report({ ok: true, nodes, ...endpoints, ...(waiting && { partial: true }) });
    }
    // reported last, because the status shows the last report
    const current = failure ?? (changed ? error : undefined);
    if (current !== undefined) this.#context.report({ ok: false, error: current });
  }
}
