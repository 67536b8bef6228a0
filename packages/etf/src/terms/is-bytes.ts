/**
 * Whether `value` is a `Uint8Array` or a `Buffer`, from any realm. Test environments such as jsdom replace
 * the global class, so that `instanceof`, which is also slower, does not even recognize a `Buffer`.
 */
export function isBytes(value: unknown): value is Uint8Array {
  return ArrayBuffer.isView(value) && (value as Uint8Array)[Symbol.toStringTag] === "Uint8Array";
}
