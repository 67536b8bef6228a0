/** The maximum length of a domain name as text, without the final dot (RFC 1035 section 2.3.4). */
const MAX_NAME = 253;
const LABEL = /^[a-z0-9_-]{1,63}$/i;

/**
 * Whether `name` is a valid DNS name, made of letters, digits, `-` and `_`, with or without a final dot.
 * International names must be in their ASCII form (`xn--...`).
 */
export function isDomainName(name: string): boolean {
  const bare = withoutFinalDot(name);
  return bare.length <= MAX_NAME && bare.split(".").every((label) => LABEL.test(label));
}

function withoutFinalDot(name: string): string {
  return name.endsWith(".") ? name.slice(0, -1) : name;
}

/** The search list of `resolv.conf`. */
export interface SearchList {
  readonly search: readonly string[];
  /**
   * A name with at least this many dots is first looked up as it is, before the search domains are appended.
   */
  readonly ndots: number;
}

/**
 * Returns the absolute names to look up for `name`, in the order that resolv.conf(5) describes. The search
 * list is not applied to a name that ends with a dot.
 */
export function searchNames(name: string, { search, ndots }: SearchList): readonly string[] {
  if (name.endsWith(".")) return [withoutFinalDot(name)];
  const dots = name.split(".").length - 1;
  const longer = search.map((suffix) => `${name}.${withoutFinalDot(suffix)}`).filter(isDomainName);
  return dots >= ndots ? [name, ...longer] : [...longer, name];
}

/** Reads the search list of a `resolv.conf`. */
export function readSearchList(text: string): SearchList {
  let search: readonly string[] = [];
  let ndots = 1;
  for (const line of text.split(/\r?\n/)) {
    const [keyword, ...values] = line
      .replace(/[#;].*$/, "")
      .trim()
      .split(/\s+/);
    // The last `domain` or `search` line wins. A "." stands for no domain.
    if (keyword === "domain" || keyword === "search") search = values.filter((value) => value !== ".");
    else if (keyword === "options")
      for (const value of values) ndots = Number(/^ndots:(\d{1,2})$/.exec(value)?.[1] ?? ndots);
  }
  return { search, ndots: Math.min(ndots, 15) };
}
