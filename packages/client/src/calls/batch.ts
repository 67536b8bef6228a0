// The batches of function streams stay encoded, and thereby off the heap, until their values are taken. All
// streams of a program share one limit on those bytes.

import { getHeapStatistics } from "node:v8";
import { STREAM_PROTOCOL } from "@isthmus/core/internal";
import type { Term, TermReader } from "@isthmus/etf";
import { BUILDER } from "../values/builder.ts";

const LIST_EXT = 108;
const LIST_HEADER_BYTES = 5;
/** A batch starts with its number, and with whether the reader must confirm it. */
const HEADER = 2;
/** Decoding this many terms blocks the event loop for about a millisecond. */
const TERMS_PER_TURN = 32_768;
/** The objects of a batch, which an empty one would cost too. */
const OBJECT_BYTES = 1024;
/**
 * The streams of one function may hold this many times the memory that is still free. So new streams are
 * refused well before a running one fails, and the heaviest function leaves room for the others.
 */
const TIMES_FREE = { opening: 3, running: 7 };
/** With this part of the limit in use, readers keep their sources from running ahead. */
const SCARCE = 1 / 8;

/** The message `{Alias, [Number, Confirm | Values]}`. */
export class Batch {
  readonly number: Term;
  readonly mustConfirm: boolean;
  readonly bytes: number;
  /** The number of values that have not been taken. It is not positive if the message is no batch. */
  left: number;
  readonly #reader: TermReader;

  /** @throws IsthmusError a code of `@isthmus/etf` */
  constructor(reader: TermReader) {
    const isPair = reader.tupleHeader() === 2;
    reader.skip();
    const isList = isPair && reader.bytes[reader.offset] === LIST_EXT;
    this.left = isList ? reader.bytes.readUInt32BE(reader.offset + 1) - HEADER : 0;
    reader.offset += LIST_HEADER_BYTES;
    this.number = reader.integer();
    this.mustConfirm = reader.atom().text === "true";
    this.bytes = reader.end + OBJECT_BYTES;
    reader.builder = BUILDER;
    this.#reader = reader;
  }

  /**
   * Decodes the next value.
   * @returns undefined if a large one needs another turn of the event loop
   * @throws IsthmusError a code of `@isthmus/etf`
   */
  take(): Term | undefined {
    const value = this.#reader.part(TERMS_PER_TURN);
    if (value !== undefined) this.left--;
    return value;
  }
}

/** The limit for all batches, and their bytes for each function. Tests lower the limit. */
export const batchMemory = {
  maxBytes: (getHeapStatistics().heap_size_limit * 3) / 4,
  bytes: 0,
  ofFunctions: new Map<string, number>(),
};

/** What one stream holds. */
export class BatchAccount {
  readonly #function: string;
  #bytes = 0;

  constructor(called: string) {
    this.#function = called;
  }

  get isScarce(): boolean {
    return batchMemory.bytes > batchMemory.maxBytes * SCARCE;
  }

  get mayOpen(): boolean {
    return this.#fits(0, TIMES_FREE.opening);
  }

  /** A stream that holds less than one ordinary batch is never the one to fail. */
  hasRoomFor(bytes: number): boolean {
    return this.#bytes + bytes <= STREAM_PROTOCOL.batchBytes || this.#fits(bytes, TIMES_FREE.running);
  }

  add(bytes: number): void {
    const { ofFunctions } = batchMemory;
    const ofFunction = (ofFunctions.get(this.#function) ?? 0) + bytes;
    if (ofFunction > 0) ofFunctions.set(this.#function, ofFunction);
    else ofFunctions.delete(this.#function);
    batchMemory.bytes += bytes;
    this.#bytes += bytes;
  }

  clear(): void {
    this.add(-this.#bytes);
  }

  #fits(bytes: number, timesFree: number): boolean {
    const { maxBytes, bytes: used, ofFunctions } = batchMemory;
    return (ofFunctions.get(this.#function) ?? 0) + bytes <= (maxBytes - used - bytes) * timesFree;
  }
}
