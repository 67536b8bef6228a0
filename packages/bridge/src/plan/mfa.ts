import { functionName } from "@isthmus/wire";
import { type Pattern, pattern } from "./pattern.ts";

/** A pattern for functions of one module. */
export interface FunctionPattern {
  readonly module: string;
  readonly function: Pattern;
  /** Undefined for any arity. */
  readonly arity: number | undefined;
}

const FORM = /^([^\s:*/]+):([^\s:/]+)(?:\/(\*|\d{1,3}))?$/u;

/**
 * Functions whose purpose is to run any other function. Exporting such a function is an error, while exporting other OTP functions
 * only causes a warning. `*` stands for all functions of a module.
 */
const RUNS_ANYTHING: Readonly<Record<string, string>> = {
  erlang: "apply spawn spawn_link spawn_monitor spawn_opt spawn_request hibernate",
  rpc: "*",
  erpc: "*",
  erl_eval: "*",
  erts_internal: "*",
  proc_lib: "spawn spawn_link spawn_monitor spawn_opt start start_link start_monitor hibernate init_p",
  timer: "apply_after apply_interval apply_once apply_repeatedly tc",
  "Elixir.Kernel": "apply spawn spawn_link spawn_monitor",
  "Elixir.Node": "spawn spawn_link spawn_monitor",
};

/**
 * Compiles `module:function/arity`, or the Elixir form `MyApp.Orders.get/1`. In the function name, `*` matches any
 * characters. An arity that is `*` or missing matches any arity.
 * @returns the compiled pattern, or an error message if the text is not valid
 */
export function functionPattern(text: string): FunctionPattern | string {
  const match = FORM.exec(inErlangSyntax(text));
  if (match === null) {
    const stars = text.includes("*") ? " The module must not contain a *." : "";
    return `must be module:function/arity, such as orders:lookup/1, MyApp.Orders.get/1 or MyApp.Orders.*.${stars}`;
  }
  const [, module, name, arity] = match as unknown as [string, string, string, string | undefined];
  const number = arity === undefined || arity === "*" ? undefined : Number(arity);
  if (number !== undefined && number > 255) return "has an arity above 255, which no function can have.";
  const compiled = pattern(name);
  const anything = RUNS_ANYTHING[module]?.split(" ").find((one) => one === "*" || compiled.matches(one));
  if (anything !== undefined) {
    const shown = anything === "*" ? `${module}:${name}` : `${module}:${anything}`;
    return `would allow every function, because ${shown} calls any function that it is given. List the functions that callers need instead.`;
  }
  return { module, function: compiled, arity: number };
}

/** Converts Elixir's spelling to `module:function/arity`. `Billing.Api.*` means that module's functions, and never its submodules. */
function inErlangSyntax(text: string): string {
  const name = functionName(text);
  return name.includes(":") ? name : name.replace(/\.(\*[^./]*(?:\/[^/]*)?)$/, ":$1");
}

/** A key that is the same for all spellings of a pattern. */
export function functionKey({ module, function: name, arity }: FunctionPattern): string {
  return `${module}:${name.text}/${arity ?? "*"}`;
}

/** Returns `module:function`, which is the key for indexing function patterns. */
export function withoutArity({ module, function: name }: FunctionPattern): string {
  return `${module}:${name.text}`;
}

/** Whether any of `patterns` matches `module:function/arity`. */
export function matchesFunction(patterns: readonly FunctionPattern[], mfa: string): boolean {
  const colon = mfa.indexOf(":");
  const slash = mfa.lastIndexOf("/");
  const module = mfa.slice(0, colon);
  const name = mfa.slice(colon + 1, slash);
  const arity = Number(mfa.slice(slash + 1));
  return patterns.some(
    (one) =>
      one.module === module && (one.arity === undefined || one.arity === arity) && one.function.matches(name),
  );
}

/** Compiles a function pattern that has already been validated. @throws TypeError if it is not valid */
export function validFunctionPattern(text: string): FunctionPattern {
  const compiled = functionPattern(text);
  if (typeof compiled === "string") throw new TypeError(`${text} ${compiled}`);
  return compiled;
}

/**
 * Builds a `module:function/arity` for testing the whole pattern against the rules. If the pattern allows any arity, the example has
 * the impossible arity 256, so that rules for one fixed arity do not match it.
 */
export function exampleFunction({ module, function: name, arity = 256 }: FunctionPattern): string {
  return `${module}:${name.text}/${arity}`;
}
