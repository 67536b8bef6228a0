const A = 65;
const Z = 90;
const COLON = 58;

/**
 * Converts a registered name or module, written as in Elixir, to the text of its atom.
 *
 * - A name that starts with an upper-case letter is an Elixir module, so `MyApp.Orders` becomes
 *   `Elixir.MyApp.Orders`.
 * - A leading colon is optional, so `orders` and `:orders` are the same name.
 * - To get a plain atom that starts with an upper-case letter, write `:Orders` or `'Orders'`.
 */
export function registeredName(name: string): string {
  const first = name.charCodeAt(0);
  if (first >= A && first <= Z) return /^Elixir(\.|$)/.test(name) ? name : `Elixir.${name}`;
  const atom = first === COLON && name.length > 1 ? name.slice(1) : name;
  return /^'.+'$/s.test(atom) || (atom !== name && /^".+"$/s.test(atom)) ? atom.slice(1, -1) : atom;
}

/**
 * Formats a registered name or module as it is written in a configuration. This is the inverse of
 * {@link registeredName}.
 */
export function writtenName(name: string): string {
  if (/^Elixir\.(?!Elixir(?:\.|$))[A-Z]/.test(name)) return name.slice("Elixir.".length);
  if (/^['"]/.test(name)) return `:"${name}"`;
  return /^(?!Elixir(?:\.|$))[A-Z:]/.test(name) ? `:${name}` : name;
}

/**
 * Converts a function name to Erlang's `module:function/arity`. Also accepts Elixir's `String.upcase/1` and
 * `:lists.max/1`.
 */
export function functionName(text: string): string {
  const name = registeredName(text);
  return name.includes(":") ? name : name.replace(/\.([^.:/\s*\p{Lu}][^.:/]*(?:\/[^/]*)?)$/u, ":$1");
}
