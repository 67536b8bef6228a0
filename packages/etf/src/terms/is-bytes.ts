/**
 * Whether `value` is a `Uint8Array` or a `Buffer`, from any realm. Test environments such as jsdom replace
 * the global class, so that `instanceof` alone does not even recognize a `Buffer`.
 */
export function isBytes(value: unknown): value is Uint8Array {
  return (
    ArrayBuffer.isView(value) &&
    (value instanceof Uint8Array || (value as Uint8Array)[Symbol.toStringTag] === "Uint8Array")
  );
}
