import { charlist, type HiddenNode } from "@isthmus/core";
import { type Term, TermMap, type Tuple } from "@isthmus/etf";

/**
 * Has `node` evaluate an Erlang expression with `erl_eval`, so that it loads no module.
 * @returns the value, which is usually a fun to spawn there
 */
export async function evaluate(
  own: HiddenNode,
  node: string,
  source: string,
  signal: AbortSignal,
): Promise<Term> {
  const secondOf = async (module: string, name: string, ...args: Term[]): Promise<Term> =>
    ((await own.processes.erpc.call(node, module, name, args, { signal })) as Tuple).elements[1] as Term;
  const tokens = await secondOf("erl_scan", "string", charlist(source));
  return secondOf("erl_eval", "exprs", await secondOf("erl_parse", "parse_exprs", tokens), new TermMap());
}
