import { etfError } from "./errors.ts";

/**
 * An inner node of the tree that {@link rebuild} converts. `build` takes the converted children and returns
 * the converted node.
 */
export class Branch<In, Out> {
  readonly parts: readonly In[];
  readonly build: (built: Out[]) => Out;

  constructor(parts: readonly In[], build: (built: Out[]) => Out) {
    this.parts = parts;
    this.build = build;
  }
}

/**
 * Converts a tree from the leaves up. It does not use recursion, because a peer can send a tree of any depth.
 * @param open returns the result for a leaf, or a {@link Branch} for an inner node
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
          `The value is nested deeper than ${maxDepth} levels. Check it for a circular reference, or raise maxDepth.`,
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
