/** The location of an option, as a sequence of object keys and list indexes from the root. */
export type OptionPath = readonly (string | number)[];

/** Formats a path for error messages, for example `routes[0].to`. */
export function pathText(path: OptionPath): string {
  return path.map((key, i) => (typeof key === "number" ? `[${key}]` : i === 0 ? key : `.${key}`)).join("");
}
