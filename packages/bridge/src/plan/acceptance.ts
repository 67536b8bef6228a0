// Lets a program accept a warning where it occurs. A file's `accept_warnings` has the same effect.
import type { OptionPath } from "@isthmus/wire";
import type { CheckedOptions } from "./problems.ts";

/** A part of the options that can accept the warnings about itself. */
export interface AcceptsWarnings {
  /**
   * The names of the warnings that you accept for this entry, such as `otp_function`. A risk keeps the
   * bridge from starting unless it is accepted. @default none
   */
  readonly acceptWarnings?: readonly string[];
}

/**
 * The path of the entry that an option belongs to. An outer entry does not count, because it would also
 * accept a warning for the entries that are added later.
 */
export function entryPath(path: OptionPath): OptionPath {
  const [section, key] = path;
  if (section === "trunk" || section === "people")
    return path.slice(0, key === "sites" || key === "allow" ? 3 : 1);
  return path.slice(0, 2);
}

/** The entry whose `acceptWarnings` covers the option at `path`. */
export function entryAt(options: CheckedOptions, path: OptionPath): AcceptsWarnings | undefined {
  return entryPath(path).reduce<object | undefined>(
    (outer, key) => outer && Reflect.get(outer, key),
    options,
  );
}
