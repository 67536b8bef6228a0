/**
 * Lets an object remember the term that it was converted from, which we call its origin.
 *
 * The origins are shared through `globalThis`, because an application can contain several copies of this package. Next.js,
 * for example, bundles it once for each kind of route, so one copy may create a value and another copy may send it.
 */
import { type Term, Tuple } from "@isthmus/etf";
import { adoptTermDeeply } from "@isthmus/etf/internal";

/** Lets a subclass add a private field to an existing object. */
class ExistingObject {
  constructor(object: object) {
    // biome-ignore lint/correctness/noConstructorReturn: `super(object)` then adds the field to it
    return object;
  }
}

/**
 * Keeps the origin in a private field of the object itself. Such a field is invisible to spreading and to loggers, and is
 * about ten times cheaper than an entry in a `WeakMap`.
 */
class OriginField extends ExistingObject {
  #term: Term;

  constructor(object: object, term: Term) {
    super(object);
    this.#term = term;
  }

  static of(object: object): Term | undefined {
    return #term in object ? object.#term : undefined;
  }

  static set(object: object, term: Term): void {
    if (#term in object) object.#term = term;
    else new OriginField(object, term);
  }
}

/** The state that all copies of this package share. Later releases may add members, but must keep the existing ones. */
const created = {
  Origin: OriginField,
  /** The origins of frozen objects, which cannot take a new field. */
  ofFrozen: new WeakMap<object, Term>(),
  /** For each value that was passed to {@link like}, the object that it takes its types from. */
  models: new WeakMap<object, object>(),
  /** Replies of clients that have the option `showValuesInErrors`. */
  shownReplies: new WeakSet<object>(),
  /** For each reply `"error"` in this turn of the event loop, whether it was a string and not an atom. */
  errorsAreStrings: [] as boolean[],
  /**
   * The `Tuple` class of the first copy that was loaded. If a later copy has a different class, then `@isthmus/etf` is
   * loaded twice. That sets `isMixed`, and origins must then be converted to our own classes before use.
   */
  Tuple,
  isMixed: false,
};
const shared = globalThis as Record<symbol, typeof created | undefined>;
const KEY = Symbol.for("@isthmus/client memory");
shared[KEY] ??= created;
const memory = shared[KEY];
memory.isMixed ||= memory.Tuple !== Tuple;

const { Origin, ofFrozen, models } = memory;
export const { shownReplies, errorsAreStrings } = memory;
const adopted = new WeakMap<object, Term>();

/**
 * Returns the term that `value` was converted from, which tells whether a field such as `"open"` was an atom, a binary or a
 * charlist. Returns undefined for scalars and for plain objects that the application has created itself.
 */
export function originOf(value: unknown): Term | undefined {
  if (typeof value !== "object" || value === null) return undefined;
  const origin = Origin.of(value) ?? ofFrozen.get(value);
  return memory.isMixed && origin !== undefined ? adoptTermDeeply(origin, adopted) : origin;
}

export function remember<T extends object>(value: T, origin: Term): T {
  if (Object.isExtensible(value)) Origin.set(value, origin);
  else ofFrozen.set(value, origin);
  return value;
}

/** A faster {@link remember} for an object that has just been created. */
export function rememberNew<T extends object>(value: T, origin: Term): T {
  new Origin(value, origin);
  return value;
}

/**
 * Gives `value` the Elixir types of `model`, an object that came from Elixir. Use it for copies, which do not remember their
 * types, and for data that has been through JSON. Struct fields that `value` lacks are taken from `model`. Validate untrusted
 * data first, because its strings become atoms wherever the model has atoms.
 * @example `like(order, { ...order, count: 3 })`, `like(tags, tags.filter(isUsed))`
 * @returns `value`
 */
export function like<T extends object>(model: object, value: T): T {
  const origin = originOf(model);
  if (origin === undefined || value === model) return value;
  models.set(value, model);
  return remember(value, origin);
}

/** Returns the object that `value` takes its types from, if `value` was passed to {@link like}. */
export function modelOf(value: object): object | undefined {
  return models.get(value);
}

/**
 * Applies {@link like} to a schema's output and all its parts. Schemas return new objects, often without the fields that they do
 * not mention.
 * @returns `value`
 */
export function likeAll(model: unknown, value: unknown): unknown {
  if (typeof model !== "object" || model === null || typeof value !== "object" || value === null)
    return value;
  if (value === model || originOf(value) !== undefined || originOf(model) === undefined) return value;
  like(model, value);
  for (const key of Object.keys(value)) likeAll(Reflect.get(model, key), Reflect.get(value, key));
  return value;
}
