/**
 * The class that `Buffer.subarray` uses internally. `new BufferView(bytes.buffer, ...)` is 2.5 times as fast as
 * `bytes.subarray(...)`. To get that gain, read `bytes.buffer` once and reuse it for many views.
 */
export const BufferView = (
  Buffer as unknown as {
    readonly [Symbol.species]: new (memory: ArrayBufferLike, byteOffset: number, length: number) => Buffer;
  }
)[Symbol.species];
