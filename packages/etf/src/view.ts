/**
 * The class that `Buffer.subarray` uses internally. Constructing a view with it is 2.5 times as fast as `subarray`,
 * provided that the caller reads the `buffer` property only once for many views.
 */
export const BufferView = (
  Buffer as unknown as {
    readonly [Symbol.species]: new (memory: ArrayBufferLike, byteOffset: number, length: number) => Buffer;
  }
)[Symbol.species];
