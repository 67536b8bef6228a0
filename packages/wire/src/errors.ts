// npm only warns of an older Node.js, where a library would fail much later on some missing function. Every
// library uses this file, so no bundler leaves the check out. Bun and Deno report an older version than they
// can run, and a browser reports none.
const { node, bun, deno } = globalThis.process?.versions ?? {};
if (!bun && !deno && Number.parseInt(node, 10) < 26)
  throw new Error(`Isthmus needs Node.js 26 or newer; this is ${node}.`);

const BRAND = Symbol.for("@isthmus/error");
const INSPECT = Symbol.for("nodejs.util.inspect.custom");

/** The details that an {@link IsthmusError} carries besides its code and message. */
export interface IsthmusErrorOptions {
  /** The underlying error, exactly as it was thrown. */
  readonly cause?: unknown;
  /**
   * Details for the log, such as node names, limits and offsets. Never put cookies, tokens or message
   * contents here.
   */
  readonly context?: Readonly<Record<string, unknown>> | undefined;
}

/**
 * The error class of all Isthmus packages. Match on {@link IsthmusError.code}, which is stable. The message
 * is meant for people, and says what happened and what to do.
 */
export class IsthmusError extends Error {
  override readonly name = "IsthmusError";
  /** A stable upper-case code. Each package lists the codes that it throws. */
  readonly code: string;
  readonly context: Readonly<Record<string, unknown>>;

  constructor(code: string, message: string, options: IsthmusErrorOptions = {}) {
    super(message, options.cause === undefined ? undefined : { cause: options.cause });
    this.code = code;
    this.context = withoutInsides(options.context ?? {});
    Object.defineProperty(this, BRAND, { value: true });
  }

  /** Makes `instanceof IsthmusError` true for errors from another copy of this package, too. */
  static override [Symbol.hasInstance](value: unknown): boolean {
    // biome-ignore lint/complexity/noThisInStatic: a subclass must keep the ordinary check
    const { prototype } = this;
    if (prototype === IsthmusError.prototype) return isIsthmusError(value);
    return Object.prototype.isPrototypeOf.call(prototype, value as object);
  }
}

// A bundler may rename the class, and Node.js prints the name of an uncaught error's class.
Object.defineProperty(IsthmusError, "name", { value: "IsthmusError" });

/**
 * In an uncaught error, Node.js ignores how a value wants to be printed, and would show the internal fields
 * of every atom. It does not call getters, so such values get one. `console.log` and loggers still show them.
 */
function withoutInsides(context: IsthmusError["context"]): IsthmusError["context"] {
  const hidden = Object.entries(context).filter(([, value]) => value instanceof Object && INSPECT in value);
  if (hidden.length === 0) return context;
  const fields = Object.getOwnPropertyDescriptors(context);
  for (const [name, value] of hidden)
    fields[name] = { get: () => value, enumerable: true, configurable: true };
  return Object.defineProperties({}, { ...fields, [INSPECT]: { value: () => ({ ...context }) } });
}

/** Whether `error` is an {@link IsthmusError}, even if another copy of this package created it. */
export function isIsthmusError(error: unknown): error is IsthmusError {
  return typeof error === "object" && error !== null && BRAND in error;
}

/** A function that creates errors, restricted to one package's codes. */
export type ErrorOf<Code extends string> = (
  code: Code,
  message: string,
  options?: IsthmusErrorOptions,
) => IsthmusError;

/**
 * Creates an {@link IsthmusError}. Each package assigns this function to an {@link ErrorOf} with its own
 * codes.
 */
export const newError: ErrorOf<string> = (code, message, options) => new IsthmusError(code, message, options);
