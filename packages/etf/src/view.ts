/**
 * The class that `Buffer.subarray` uses internally. Calling it directly is two and a half times as fast when
 * `buffer` is read once for many views.
 */
export const BufferView = (
  Buffer as unknown as {
    readonly [Symbol.species]: new (memory: ArrayBufferLike, byteOffset: number, length: number) => Buffer;
  }
)[Symbol.species];
