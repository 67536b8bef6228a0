// Stands in for `node:crypto` in the bundle, so that keys, creations and challenges follow from the seed.
import { random } from "./random.ts";

export * from "node:crypto";

export function randomFillSync<T extends ArrayBufferView>(view: T): T {
  const bytes = new Uint8Array(view.buffer, view.byteOffset, view.byteLength);
  for (let i = 0; i < bytes.length; i++) bytes[i] = random.int(0, 255);
  return view;
}

export const randomBytes = (size: number): Buffer => randomFillSync(Buffer.alloc(size));
export const randomInt = (least: number, end: number): number => random.int(least, end - 1);
