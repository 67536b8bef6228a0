export const times = (count, make) => Array.from({ length: Math.floor(count) }, (_, i) => make(i));
export const nested = (depth, inner, wrap) => times(depth, () => 0).reduce(wrap, inner);
