const BRAND = Symbol.for("@isthmus/error");

/** The details that an {@link IsthmusError} carries besides its code and message. */
export interface IsthmusErrorOptions {
  /** What caused it, kept as it was thrown. */
  readonly cause?: unknown;
  /** Facts for the log: node names, limits, offsets. Never cookies, tokens or payload. */
  readonly context?: Readonly<Record<string, unknown>>;
}

/**
 * The one error class of every Isthmus package. Match on {@link IsthmusError.code}, which is stable;
 * the message is a sentence for people that says what happened and what to do.
 */
export class IsthmusError extends Error {
  override readonly name = "IsthmusError";
  /** Stable upper-case code, listed in the package that throws it. */
  readonly code: string;
  readonly context: Readonly<Record<string, unknown>>;

  constructor(code: string, message: string, options: IsthmusErrorOptions = {}) {
    super(message, options.cause === undefined ? undefined : { cause: options.cause });
    this.code = code;
    this.context = options.context ?? {};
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

/** True for an {@link IsthmusError}, also one made by another copy of this package. */
export function isIsthmusError(error: unknown): error is IsthmusError {
  return typeof error === "object" && error !== null && BRAND in error;
}

/** Creates an error with one of the codes of a package. */
export type ErrorOf<Code extends string> = (
  code: Code,
  message: string,
  options?: IsthmusErrorOptions,
) => IsthmusError;

/** The {@link ErrorOf} of every package. */
export const newError: ErrorOf<string> = (code, message, options) => new IsthmusError(code, message, options);
