import { etfError } from "./errors.ts";

/** An inner node of the tree that {@link rebuild} converts. `build` creates its result from its converted children. */
export class Branch<In, Out> {
  readonly parts: readonly In[];
  readonly build: (built: Out[]) => Out;

  constructor(parts: readonly In[], build: (built: Out[]) => Out) {
    this.parts = parts;
    this.build = build;
  }
}

/**
 * Converts a tree from the leaves up, without recursion, because a peer can send trees of any depth.
 * @param open returns the result for a leaf, or the parts of a branch
 * @throws IsthmusError `ETF_DEPTH_LIMIT` beyond `maxDepth`
 */
export function rebuild<In, Out>(
  root: In,
  maxDepth: number,
  open: (value: In) => Out | Branch<In, Out>,
): Out {
  const branches: Branch<In, Out>[] = [];
  const built: Out[][] = [];
  let value = open(root);
  for (;;) {
    if (value instanceof Branch) {
      if (branches.length >= maxDepth) {
        throw etfError(
          "ETF_DEPTH_LIMIT",
          `The value is nested deeper than ${maxDepth}. Raise maxDepth, unless the value has a circular reference.`,
        );
      }
      branches.push(value);
      built.push([]);
    } else {
      const siblings = built[built.length - 1];
      if (siblings === undefined) return value;
      siblings.push(value);
    }
    const branch = branches[branches.length - 1] as Branch<In, Out>;
    const done = built[built.length - 1] as Out[];
    if (done.length < branch.parts.length) {
      value = open(branch.parts[done.length] as In);
    } else {
      branches.pop();
      built.pop();
      value = branch.build(done);
    }
  }
}
