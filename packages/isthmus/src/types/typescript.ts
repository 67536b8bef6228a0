/**
 * Translates Erlang's type language into TypeScript. Most types are written twice, once as a result and once
 * as an argument, because the client converts values differently in the two directions: `:open` arrives as
 * `"open"`, but is sent as `atom("open")`.
 */
import { type Atom, atom, type Term } from "@isthmus/etf";
import { type BeamFunction, type BeamModule, type BeamType, listOf, partsOf } from "./beam.ts";

/**
 * Whether the client converts values by Elixir's or Erlang's conventions. See `ConnectOptions.profile` in
 * `@isthmus/client`.
 */
export type Profile = "elixir" | "erlang";

/** The context in which a type is translated. */
interface Scope {
  readonly module: BeamModule;
  /**
   * Maps each type variable to its constraint (the `when` part of a spec), or to the TypeScript type that
   * replaces it.
   */
  readonly variables: ReadonlyMap<string, Term | { readonly type: string }>;
  /**
   * True for the type of an argument, and false for the type of a result. Arguments need wrappers such as
   * `atom()`.
   */
  readonly input: boolean;
}
const NO_VARIABLES: Scope["variables"] = new Map();

/**
 * The two TypeScript translations of a type: for results and for arguments. `$` is a placeholder for the type
 * parameter, as in `Set<$>`.
 */
type Pair = readonly [result: string, argument: string];

function pick([result, argument]: Pair, { input }: Scope): string {
  return input ? argument : result;
}

/**
 * Erlang's built-in types that take no parameters. Each row has the Erlang names, the TypeScript type for
 * results, and optionally a different type for arguments. Types that are not listed become `unknown`.
 */
const BUILT_IN = new Map(
  [
    ["no_return none", "never"],
    ["atom", "string", "Atom | boolean | null"],
    ["module node", "string", "Atom"],
    ["boolean", "boolean"],
    ["integer non_neg_integer pos_integer neg_integer range char byte arity", "number", "number | bigint"],
    ["float", "number", "number | Float"],
    ["number", "number", "number | bigint | Float"],
    ["binary nonempty_binary", "string | Uint8Array"],
    ["iodata iolist", "string | Uint8Array | unknown[]", "string | Uint8Array | readonly unknown[]"],
    ["bitstring nonempty_bitstring function fun", "Term"],
    ["pid", "Pid"],
    ["port", "Port"],
    ["reference", "Reference"],
    ["identifier", "Pid | Port | Reference"],
    ["timeout", 'number | "infinity"', 'number | AtomOf<"infinity">'],
    ["mfa", "TupleOf<[string, string, number]>", "TupleOf<[Atom, Atom, number]>"],
    ["string nonempty_string", "number[]", "readonly number[]"],
    ["nil", "never[]", "readonly never[]"],
    ["list nonempty_list", "unknown[]", "readonly unknown[]"],
    ["tuple record", "unknown[]", "TupleOf<unknown[]>"],
    // `map()` says nothing about its keys and values, so any object is accepted as an argument.
    ["map", "{ [name: string]: unknown }", "object"],
  ].flatMap(([names, result, argument = result]) =>
    names!.split(" ").map((name): [string, Pair] => [name, [result!, argument!]]),
  ),
);

const iso = (name: string): Pair => ["string", `StructOf<"${name}">`];
const keyword: Pair = [
  "TupleOf<[string, $]>[]",
  "KeywordOf<{ [name: string]: $ }> | readonly TupleOf<[Atom, $]>[]",
];
/**
 * Elixir types with a fixed translation, because the client converts them specially or because they are very
 * common.
 */
const KNOWN: Readonly<Record<string, Pair>> = {
  "Elixir.String.t": ["string", "string"],
  "Elixir.DateTime.t": ["Date", 'Date | StructOf<"DateTime">'],
  "Elixir.Date.t": iso("Date"),
  "Elixir.Time.t": iso("Time"),
  "Elixir.NaiveDateTime.t": iso("NaiveDateTime"),
  "Elixir.Decimal.t": iso("Decimal"),
  "Elixir.MapSet.t": ["Set<$>", "ReadonlySet<$>"],
  "Elixir.Keyword.t": keyword,
  // These built-in types of Elixir are written without a module, as in `keyword()`.
  "elixir.keyword": keyword,
  "elixir.charlist": ["number[]", "readonly number[]"],
  "elixir.as_boolean": ["$", "$"],
  "elixir.struct": ["{ [name: string]: unknown }", "object"],
};

/** Matches an argument type that may allow atoms. A declared name counts, because we cannot look into it. */
const MAY_BE_ATOM = /(^|\| )(Atom|unknown|\w+Input\d*\b)/;

/** Types that are nested more deeply than this become `unknown`. */
const MAX_DEPTH = 100;

/** The names that the generated file may import. */
const IMPORTS = "Atom AtomOf Float KeywordOf OkOf Pid Port Reference Sent StructOf Term TupleOf".split(" ");
const GLOBALS = "Date Map Modules Opaque ReadonlyMap ReadonlySet Set Uint8Array".split(" ");
const RESERVED = new Set(
  "arguments await break case catch class const continue debugger default delete do else enum eval export extends false finally for function if implements import in instanceof interface let new null package private protected public return static super switch this throw true try typeof var void while with yield".split(
    " ",
  ),
);
const OPAQUE = `
declare const OPAQUE: unique symbol;
/** A value of an opaque type. Pass it back to its module unchanged, and do not rely on its structure. */
export interface Opaque<Name extends string> {
  readonly [OPAQUE]: Name;
}
`;

/**
 * Generates the TypeScript for a set of modules. If `missing` is not empty after `write`, load those modules
 * and start again with a new writer.
 */
export class TypeWriter {
  /** The modules that a type refers to, but that have not been loaded yet. */
  readonly missing = new Set<string>();
  readonly #known: ReadonlyMap<string, BeamModule | undefined>;
  readonly #profile: Profile;
  /**
   * The TypeScript name of each type declared so far. A type has separate entries for its use as an argument
   * and as a result.
   */
  readonly #names = new Map<string, string>();
  readonly #taken = new Set([...IMPORTS, ...GLOBALS]);
  readonly #declarations: string[] = [];
  #depth = 0;

  /** @param known the loaded modules by name, with undefined for a module that cannot be read */
  constructor(known: ReadonlyMap<string, BeamModule | undefined>, profile: Profile) {
    this.#known = known;
    this.#profile = profile;
  }

  /**
   * Returns TypeScript source that declares the interface `Modules` for `connect<Modules>()`, and all
   * exported types.
   */
  write(modules: readonly BeamModule[]): string {
    const members = modules.filter(({ functions }) => functions.length > 0).map((one) => this.#module(one));
    for (const module of modules) {
      const scope = { module, variables: NO_VARIABLES, input: false };
      for (const [key, { exported, opaque, variables }] of module.types)
        if (exported && !opaque && variables.length === 0)
          this.#named(module.name, key.slice(0, -2), [], scope);
    }
    const body = `export interface Modules {\n${members.join("")}}\n${this.#declarations.join("")}`;
    const imports = IMPORTS.filter((name) => new RegExp(`\\b${name}\\b`).test(body)).join(", ");
    return `// Generated by \`isthmus types\`. Do not edit this file. To update it, run the command again.
${imports === "" ? "" : `import type { ${imports} } from "@isthmus/client";\n`}${body.includes("Opaque<") ? OPAQUE : ""}
${body}`;
  }

  #module(module: BeamModule): string {
    const names = [...new Set(module.functions.map(({ name }) => name))].sort();
    const members = names.map((name) => {
      const functions = module.functions.filter((one) => one.name === name);
      const [summary] = functions.flatMap((one) => one.summary ?? []);
      const signatures = [...new Set(functions.flatMap((one) => this.#signatures(one, module)))];
      const type =
        signatures.length === 1
          ? ` ${signatures[0]}`
          : signatures.map((one) => `\n      | (${one})`).join("");
      const docs = summary === undefined ? "" : `    /** ${comment(summary)} */\n`;
      return `${docs}    ${property(name)}:${type};\n`;
    });
    return `  ${property(moduleText(module.name))}: {\n${members.join("")}  };\n`;
  }

  /** Returns a signature such as `(title: string) => number` for each clause of the function's spec. */
  #signatures({ parameters, given, spec }: BeamFunction, module: BeamModule): string[] {
    if (spec.length === 0) {
      const types = parameters.map(() => "unknown");
      return [`(${parameterList(types, parameters, given)}) => unknown`];
    }
    return spec.map((clause) => {
      const [, , kind, parts] = partsOf(clause);
      const [fun, constraints] = kind === atom("bounded_fun") ? listOf(parts) : [clause];
      const [product, result] = listOf(partsOf(fun)[3]);
      const variables = new Map(
        listOf(constraints).map((constraint): [string, Term] => {
          const [variable, bound] = listOf(listOf(partsOf(constraint)[3])[1]);
          return [String(partsOf(variable)[2]), bound!];
        }),
      );
      const forms = listOf(partsOf(product)[3]);
      const types = forms.map((one) => this.#type(one, { module, variables, input: true }));
      const names = forms.map((one, index) => variableName(one) ?? parameters[index]);
      const type = this.#type(result!, { module, variables, input: false });
      // With the erlang profile, the client unwraps {ok, Value}.
      return `(${parameterList(types, names, given)}) => ${this.#profile === "erlang" ? `OkOf<${type}>` : type}`;
    });
  }

  #type(form: Term, scope: Scope): string {
    const [tag, , first, second] = partsOf(form);
    switch (String(tag)) {
      case "ann_type":
        return this.#type(listOf(first)[1]!, scope);
      case "atom":
        return this.#atom(first as Atom | boolean, scope);
      case "integer":
        if (typeof first === "bigint") return `${first}n`;
        return typeof first === "number" ? String(first) : "unknown";
      case "op":
        return first === atom("-") ? `-${this.#type(second!, scope)}` : "number";
      case "char":
        return "number";
      case "var":
        return this.#variable(String(first), scope);
      case "remote_type": {
        const [module, name, args] = listOf(first);
        return this.#named(String(partsOf(module)[2]), String(partsOf(name)[2]), listOf(args), scope);
      }
      case "user_type":
        return this.#named(scope.module.name, String(first), listOf(second), scope);
      case "type":
        return this.#builtIn(String(first), Array.isArray(second) ? second : undefined, scope);
      default:
        return "unknown";
    }
  }

  #atom(value: Atom | boolean, { input }: Scope): string {
    if (typeof value === "boolean") return String(value);
    if (value.text === (this.#profile === "elixir" ? "nil" : "undefined")) return "null";
    return input ? `AtomOf<${JSON.stringify(value.text)}>` : JSON.stringify(moduleText(value.text));
  }

  #variable(name: string, scope: Scope): string {
    const bound = scope.variables.get(name);
    if (bound === undefined) return "unknown";
    if (typeof bound === "object" && "type" in bound) return bound.type;
    // Remove the variable from the scope, because a constraint that refers to its own variable would recurse
    // forever.
    const variables = new Map([...scope.variables].filter(([other]) => other !== name));
    return this.#type(bound as Term, { ...scope, variables });
  }

  /**
   * @param args the type's arguments. Undefined for `map()` and `tuple()`, where the compiler stores `any`
   * instead of a list
   */
  #builtIn(name: string, args: readonly Term[] | undefined, scope: Scope): string {
    const types = (forms: readonly Term[]): string[] => forms.map((one) => this.#type(one, scope));
    switch (args === undefined || (args.length === 0 && name !== "tuple" && name !== "map") ? "" : name) {
      case "union": {
        const parts = [...new Set(types(args!))];
        return parts.find((part) => /^unknown(?!\[)/.test(part)) ?? parts.join(" | ");
      }
      case "tuple":
        return `TupleOf<[${types(args!).join(", ")}]>`;
      case "list":
      case "nonempty_list":
      case "maybe_improper_list":
      case "nonempty_maybe_improper_list":
        return this.#list(args![0]!, scope);
      case "map":
        return this.#map(args!, scope);
    }
    // With the erlang profile, a JavaScript string is a charlist, so a binary argument must be a Uint8Array.
    if (this.#profile === "erlang" && /^(nonempty_)?string$/.test(name)) return "string";
    if (this.#profile === "erlang" && scope.input && /binary$/.test(name)) return "Uint8Array";
    return pick(BUILT_IN.get(name) ?? ["unknown", "unknown"], scope);
  }

  #list(element: Term, scope: Scope): string {
    const type = this.#type(element, scope);
    const list = `${/^\w+$/.test(type) ? type : `(${type})`}[]`;
    if (!scope.input) return list;
    // If the elements are {:name, value} pairs, the caller can also pass keyword({ name: value }).
    const values = new Map<string, Set<string>>();
    for (const [member, inner] of this.#members(element, scope)) {
      const [, , kind, elements] = partsOf(member);
      const [key, value, ...more] = kind === atom("tuple") ? listOf(elements) : [];
      const [tag, , name] = partsOf(key);
      if (tag !== atom("atom") || value === undefined || more.length > 0) return `readonly ${list}`;
      const known = values.get(String(name)) ?? new Set();
      values.set(String(name), known.add(this.#type(value, inner)));
    }
    const fields = [...values].map(([name, types]) => `${property(name)}: ${[...types].join(" | ")}`);
    return `KeywordOf<{ ${fields.join("; ")} }> | readonly ${list}`;
  }

  /**
   * Lists the members of a union, and expands named types along the way. A type that is not a union is its
   * own only member.
   */
  #members(form: Term, scope: Scope, depth = 0): (readonly [Term, Scope])[] {
    const [tag, , first, second] = partsOf(form);
    if (tag === atom("type") && first === atom("union") && depth < 20)
      return listOf(second).flatMap((one) => this.#members(one, scope, depth + 1));
    const isRemote = tag === atom("remote_type");
    const [module, name] = isRemote
      ? listOf(first).map((part) => String(partsOf(part)[2]))
      : [undefined, first];
    const owner = isRemote ? this.#known.get(module as string) : scope.module;
    const type = isRemote || tag === atom("user_type") ? owner?.types.get(`${name}/0`) : undefined;
    if (type === undefined || type.opaque || depth === 20) return [[form, scope]];
    return this.#members(type.body, { ...scope, module: owner!, variables: NO_VARIABLES }, depth + 1);
  }

  #map(fields: readonly Term[], scope: Scope): string {
    const readonly = scope.input ? "readonly " : "";
    const named: string[] = [];
    const others: [key: Term, value: string][] = [];
    for (const field of fields) {
      const [, , kind, parts] = partsOf(field);
      const [key, value] = listOf(parts) as [Term, Term];
      const [tag, , name] = partsOf(key);
      if (tag !== atom("atom")) {
        others.push([key, this.#type(value, scope)]);
        continue;
      }
      const struct = String(name) === "__struct__" ? String(partsOf(value)[2]) : "";
      const known = KNOWN[`${struct}.t`];
      if (known !== undefined) return pick(known, scope).replaceAll("$", "unknown");
      const type = struct === "" ? this.#type(value, scope) : JSON.stringify(moduleText(struct));
      const optional = kind === atom("map_field_assoc") ? "?" : "";
      named.push(`${readonly}${property(moduleText(String(name)))}${optional}: ${type}`);
    }
    const sent = (how: string, type: string): string => (scope.input ? `Sent<"${how}", ${type}>` : type);
    if (others.length + named.length === 0) return "{}";
    if (others.length === 0) return sent("atom keys", `{ ${named.join("; ")} }`);
    // TypeScript requires the index signature to fit the named properties too, so its type is `unknown`.
    if (named.length > 0)
      return sent("mixed keys", `{ ${named.join("; ")}; ${readonly}[name: string]: unknown }`);

    const values = [...new Set(others.map(([, value]) => value))].join(" | ");
    if (!scope.input) {
      const record = `{ [name: string]: ${values} }`;
      return others.every(([key]) => this.#isName(key, scope)) ? record : `Map<Term, ${values}> | ${record}`;
    }

    // The client sends an object's property names as atoms, so keys of any other type need a Map.
    const keys = [...new Set(others.map(([key]) => this.#type(key, scope)))].join(" | ");
    const properties = this.#atomKeys(
      others.map(([key]) => key),
      scope,
    ).map((key) => `readonly ${key}: ${values}`);
    const map = `ReadonlyMap<${keys}, ${values}>`;
    return properties.length === 0 ? map : `${sent("atom keys", `{ ${properties.join("; ")} }`)} | ${map}`;
  }

  /**
   * The atoms among a map's key types, as optional properties, or as an index signature if any atom may fit.
   */
  #atomKeys(keys: readonly Term[], scope: Scope): string[] {
    const names = new Set<string>();
    for (const [member, inner] of keys.flatMap((key) => this.#members(key, scope))) {
      const [tag, , name] = partsOf(member);
      if (tag === atom("atom")) names.add(`${property(moduleText(String(name)))}?`);
      else if (MAY_BE_ATOM.test(this.#type(member, inner))) return ["[name: string]"];
    }
    return [...names];
  }

  /** Whether map keys of this type always arrive as the property names of a plain object. */
  #isName(key: Term, scope: Scope): boolean {
    return this.#members(key, scope).every(([member, inner]) => {
      const [tag, , first] = partsOf(member);
      if (tag === atom("atom") || tag === atom("integer")) return true;
      return /^(string|number)$/.test(this.#type(member, inner)) && first !== atom("float");
    });
  }

  /** Translates a reference to a named type, such as `MyApp.Order.t()`. */
  #named(moduleName: string, name: string, args: readonly Term[], scope: Scope): string {
    const known = KNOWN[`${moduleName}.${name}`];
    if (known !== undefined) {
      const [argument = "unknown"] = args.map((one) => this.#type(one, scope));
      return pick(known, scope).replaceAll("$", () => argument);
    }
    const full = `${moduleText(moduleName)}.${name}`;
    const module = this.#known.get(moduleName);
    const type = module?.types.get(`${name}/${args.length}`);
    if (!this.#known.has(moduleName)) this.missing.add(moduleName);
    if (module === undefined || type === undefined) return `unknown /* ${comment(full)} */`;
    if (type.opaque) return `Opaque<${JSON.stringify(full)}>`;
    const given = args.map((one) => this.#type(one, scope));
    const variables = new Map(type.variables.map((variable, index) => [variable, { type: given[index]! }]));
    return this.#declared(`${name}/${given}`, type, { ...scope, module, variables });
  }

  /**
   * Declares a TypeScript type for an Erlang type, unless the declaration already exists. A type is declared
   * separately for use as a function argument and as a result. A generic type is declared once for each set
   * of type arguments.
   * @returns the declared name
   */
  #declared(key: string, type: BeamType, scope: Scope): string {
    const { module, input } = scope;
    const id = `${module.name}:${key}${input ? " input" : ""}`;
    const known = this.#names.get(id);
    if (known !== undefined) return known;
    // a recursive type may refer to itself with different arguments each time, and so expand forever
    if (this.#depth === MAX_DEPTH) return "unknown";
    const own = this.#free(
      `${moduleText(module.name)}.${key.replace(/^t?\/.*|\/.*/s, "")}${input ? ".input" : ""}`,
    );
    this.#names.set(id, own);
    this.#depth++;
    const text = this.#type(type.body, scope);
    // Accept the result type as an argument too. The client remembers the Erlang types inside a received map
    // or tuple, so callers can pass it back unchanged.
    const isObject = /^(map|tuple)$/.test(String(partsOf(type.body)[2]));
    const returned =
      input && isObject
        ? `Sent<"received", ${this.#declared(key, type, { ...scope, input: false })}> | `
        : "";
    this.#depth--;
    this.#declarations.push(`\nexport type ${own} = ${returned}${text};\n`);
    return own;
  }

  #free(text: string): string {
    const base = identifier(text);
    let free = base;
    for (let count = 2; this.#taken.has(free); count++) free = `${base}${count}`;
    this.#taken.add(free);
    return free;
  }
}

/** Turns `MyApp.Order.line_item` into `MyAppOrderLineItem`. */
function identifier(text: string): string {
  const name = text.replaceAll(/(?:^|[^\p{L}\p{N}]+)(\p{L}?)/gu, (_, letter: string) => letter.toUpperCase());
  return /^\p{L}/u.test(name) ? name : `T${name}`;
}

/** Removes the `Elixir.` prefix from a module name. */
function moduleText(name: string): string {
  return name.replace(/^Elixir\.(?=.)/, "");
}

function property(name: string): string {
  return /^[A-Za-z_]\w*$/.test(name) ? name : JSON.stringify(name);
}

/**
 * Makes text from a `.beam` file safe to put in a generated comment, so that the text cannot end the comment
 * early.
 */
function comment(text: string): string {
  return text.replaceAll("*/", "* /").replaceAll(/\s+/g, " ");
}

function variableName(form: Term): string | undefined {
  const [tag, , first] = partsOf(form);
  if (tag === atom("ann_type")) return variableName(listOf(first)[0]!);
  return tag === atom("var") ? String(first) : undefined;
}

function parameterList(
  types: readonly string[],
  names: readonly (string | undefined)[],
  given: readonly number[] = types.map((_, index) => index),
): string {
  const used = new Set(RESERVED);
  return given
    .map((index) => {
      const name = (names[index] ?? "").replace(/^_+/, "").replace(/^./, (first) => first.toLowerCase());
      const usable = /^(?!arg\d)[A-Za-z]\w*$/.test(name) && !used.has(name);
      used.add(name);
      return `${usable ? name : `arg${index + 1}`}: ${types[index]}`;
    })
    .join(", ");
}
