import { promiseOf } from "@isthmus/wire";
import { clientError } from "./errors.ts";
import { brief } from "./explained.ts";
import { likeAll } from "./values/memory.ts";

/** A schema of valibot, zod, arktype or any other library with the Standard Schema interface (standardschema.dev). */
export interface Schema<Input = unknown, Output = Input> {
  readonly "~standard": {
    readonly version: 1;
    readonly vendor: string;
    readonly validate: (value: unknown) => Validated<Output> | Promise<Validated<Output>>;
    readonly types?: { readonly input: Input; readonly output: Output } | undefined;
  };
}

type Validated<Output> =
  | { readonly value: Output; readonly issues?: undefined }
  | { readonly issues: readonly Issue[] };

interface Issue {
  readonly message: string;
  readonly path?: readonly (PropertyKey | { readonly key: PropertyKey })[] | undefined;
}

/** What a schema gives. */
export type OutputOf<S> = S extends Schema<infer _Input, infer Output> ? Output : unknown;

/**
 * Checks a value. The result remembers the types of the other side like the value itself. It is a promise only when the
 * schema is asynchronous, so that requests have the values of the moment and keep their order.
 * @param what the subject of the error: "The reply to get"
 * @throws IsthmusError `SCHEMA_MISMATCH`
 */
export function validate(schema: Schema | undefined, value: unknown, what: string): unknown {
  if (schema === undefined) return value;
  const result = schema["~standard"].validate(value);
  return (
    promiseOf(result)?.then((later) => accept(later, value, what)) ??
    accept(result as Validated<unknown>, value, what)
  );
}

function accept(result: Validated<unknown>, value: unknown, what: string): unknown {
  if (result.issues !== undefined) {
    const issues = result.issues.slice(0, 5).map(({ message, path = [] }) => {
      const at = path.map((part) => String(typeof part === "object" ? part.key : part)).join(".");
      const text = at === "" ? message : `${at}: ${message}`;
      // a library may quote the value
      return text.length > 200 ? `${text.slice(0, 200)}...` : text;
    });
    const text = `${what} does not match its schema: ${issues.join("; ")}. Correct one of them.`;
    throw clientError("SCHEMA_MISMATCH", text, { context: brief({ issues: result.issues }) });
  }
  return likeAll(value, result.value);
}
