/**
 * A client for unit tests, which needs no node.
 *
 * @example
 * ```ts
 * const shop = fakeClient<Modules>({ "MyApp.Catalog": { price: (title) => 12 } });
 * ```
 * @module @isthmus/client/testing
 */
import { Tuple } from "@isthmus/etf";
import { IsthmusError } from "@isthmus/wire";
import { within } from "@isthmus/wire/internal";
import { ok } from "./calls/reply.ts";
import { readSchema, type Schema, validate } from "./calls/schema.ts";
import type { AnyModules, StreamArgumentsOf, StreamOf } from "./calls/signatures.ts";
import type { Client, FunctionCallOptions } from "./client.ts";
import { originOf } from "./values/memory.ts";
import { NewAtoms } from "./values/new-atoms.ts";
import { toPendingTerm } from "./values/to-term.ts";

/** The functions of a fake client, by module and name. A test needs only those that it calls. */
export type FakeHandlers<Modules> = {
  readonly [Module in keyof Modules]?: {
    readonly [Name in keyof Modules[Module]]?: FakeHandler<Modules[Module][Name]>;
  };
};

/** One handler answers for all arities of a function. */
export type FakeHandler<Signature> = (
  ...args: unknown[] extends StreamArgumentsOf<Signature> ? Untyped : StreamArgumentsOf<Signature>
) => FakeResult<Signature> | Promise<FakeResult<Signature>>;

// biome-ignore lint/suspicious/noExplicitAny: without types, arguments must be as usable as in JavaScript
type Untyped = any[];

/** A string is iterable too, but is no stream. */
type FakeResult<Signature> = Signature extends (...args: never) => infer Result
  ? Result extends StreamOf<infer Value>
    ? (Iterable<Value> & object) | AsyncIterable<Value>
    : Result
  : never;

type Options = FunctionCallOptions & { readonly schema?: Schema };
type Handlers = Readonly<Record<string, Readonly<Record<string, unknown>> | undefined>>;

/**
 * Returns a client that answers `call` and `stream` with your functions. A handler gets the arguments as the
 * caller has written them, and returns what the caller should get. For a stream, that is an array or a
 * generator. What a handler throws, the call throws.
 *
 * Like a real client, it refuses arguments that cannot be sent, and applies `schema` and `signal`. It has no
 * timeouts. `close` and `drain` do nothing, and the other methods fail with `OPTION_INVALID`.
 */
export function fakeClient<Modules extends object = AnyModules>(
  handlers: NoInfer<FakeHandlers<Modules>>,
): Client<Modules> {
  return new FakeClient(handlers as Handlers) as unknown as Client<Modules>;
}

class FakeClient implements Record<Exclude<keyof Client, "node">, unknown> {
  readonly #handlers: Handlers;

  constructor(handlers: Handlers) {
    this.#handlers = handlers;
  }

  async call(
    module: string,
    name: string,
    args: readonly unknown[],
    options: Options = {},
  ): Promise<unknown> {
    const schema = readSchema(options.schema);
    const result = await unlessAborted(() => this.#run(module, name, args), options);
    return validate(schema, result, `The result of ${module}.${name}/${args.length}`, true);
  }

  async *stream(
    module: string,
    name: string,
    args: readonly unknown[],
    options: Options = {},
  ): AsyncGenerator<unknown, void> {
    const schema = readSchema(options.schema);
    const source = await unlessAborted(() => this.#run(module, name, args), options);
    if (originOf(source) instanceof Tuple) ok(source);

    const values = (async function* () {
      yield* source as AsyncIterable<unknown>;
    })();
    try {
      for (;;) {
        const { done, value } = await unlessAborted(() => values.next(), options);
        if (done) return;
        yield validate(schema, value, `A value of ${module}.${name}/${args.length}`, true);
      }
    } finally {
      // After an abort, the handler may still be waiting for its next value.
      const ended = values.return();
      if (options.signal?.aborted) ended.catch(() => undefined);
      else await ended;
    }
  }

  #run(module: string, name: string, args: readonly unknown[]): unknown {
    const functions = this.#handlers[module] ?? {};
    const handler = Object.hasOwn(functions, name) ? functions[name] : undefined;
    if (typeof handler !== "function")
      throw new IsthmusError(
        "OPTION_INVALID",
        `This fake client has no handler for ${module}.${name}. Add one to the argument of fakeClient.`,
      );

    const atoms = new NewAtoms();
    for (const value of args) toPendingTerm(value, "elixir", atoms);
    atoms.release();
    return handler(...args);
  }

  async close(): Promise<void> {}
  async drain(): Promise<void> {}
  async [Symbol.asyncDispose](): Promise<void> {}

  readonly broadcast = missing("broadcast");
  readonly on = missing("on");
  readonly serve = missing("serve");
  readonly server = missing("server");
  readonly status = missing("status");
  readonly subscribe = missing("subscribe");
}

async function unlessAborted<T>(run: () => T | Promise<T>, { signal }: Options): Promise<T> {
  signal?.throwIfAborted();
  return (await within(Number.POSITIVE_INFINITY, Promise.resolve(run()), signal)) as T;
}

function missing(method: string): () => never {
  return () => {
    throw new IsthmusError(
      "OPTION_INVALID",
      `A fake client has no ${method}(), because it only answers calls and streams. Connect a real client to a TestCluster of @isthmus/core/testing.`,
    );
  };
}
