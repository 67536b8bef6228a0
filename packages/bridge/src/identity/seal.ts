import { IDENTIFIER, type RawIdentifier } from "@isthmus/etf/raw";

/**
 * The block cipher Speck64/128 (Beaulieu et al., 2013), with 64-bit blocks and 128-bit keys. It needs no
 * tables, and takes 20 ns per block in plain JavaScript. Results are stored in `high` and `low` to avoid
 * allocating.
 */
export class Speck {
  high = 0;
  low = 0;
  readonly #rounds = new Int32Array(27);

  /** @param key 16 bytes, most significant first */
  constructor(key: Buffer) {
    const words = [key.readInt32BE(8), key.readInt32BE(4), key.readInt32BE(0)];
    let round = key.readInt32BE(12);
    for (let i = 0; i < this.#rounds.length; i++) {
      this.#rounds[i] = round;
      const word = words[i % 3] as number;
      const next = ((round + ((word >>> 8) | (word << 24))) | 0) ^ i;
      words[i % 3] = next;
      round = ((round << 3) | (round >>> 29)) ^ next;
    }
  }

  encrypt(high: number, low: number): void {
    const rounds = this.#rounds;
    for (let i = 0; i < 27; i++) {
      high = ((((high >>> 8) | (high << 24)) + low) | 0) ^ (rounds[i] as number);
      low = ((low << 3) | (low >>> 29)) ^ high;
    }
    this.high = high;
    this.low = low;
  }

  decrypt(high: number, low: number): void {
    const rounds = this.#rounds;
    for (let i = 26; i >= 0; i--) {
      low ^= high;
      low = (low >>> 3) | (low << 29);
      high = ((high ^ (rounds[i] as number)) - low) | 0;
      high = (high << 8) | (high >>> 24);
    }
    this.high = high;
    this.low = low;
  }
}

/**
 * The number of sealed pids to cache. A small cache is enough, because a few processes send most messages,
 * and each message contains its sender's pid more than once.
 */
const RECENT = 256;
/**
 * The number of integers in a cache entry. An entry holds the creation, the original `high` and `low`, and
 * the sealed `high` and `low`.
 */
const ENTRY = 5;

/**
 * Encrypts ("seals") the numbers of pids, ports and references for one cluster, so that the cluster's nodes
 * cannot forge identifiers that they never received. The cipher runs in XEX mode. Its tweak includes the
 * identifier's creation and kind, so a sealed pid is valid for only one node incarnation. For a reference,
 * the tweak also includes the unencrypted words.
 */
export class Seal {
  readonly #speck: Speck;
  readonly #tweaks: Speck;
  /** For each kind of identifier, the creation that was used last and the XEX mask computed from it. */
  readonly #creations = new Float64Array(3).fill(-1);
  readonly #masks = new Int32Array(6);
  #maskHigh = 0;
  #maskLow = 0;
  /** The cache of pids. An empty entry has creation 0. */
  readonly #recent = new Int32Array(RECENT * ENTRY);

  /** @param key 32 random bytes, different for each cluster */
  constructor(key: Buffer) {
    this.#speck = new Speck(key);
    this.#tweaks = new Speck(key.subarray(16));
  }

  /**
   * Encrypts an identifier's `high` and `low` in place. The identifier's creation must already be translated.
   */
  close(identifier: RawIdentifier): void {
    if (identifier.kind !== IDENTIFIER.PID) {
      this.#close(identifier);
      return;
    }
    const recent = this.#recent;
    const { creation, high, low } = identifier;
    const at = ((high ^ (low << 4) ^ creation) & (RECENT - 1)) * ENTRY;
    if (recent[at] !== (creation | 0) || recent[at + 1] !== (high | 0) || recent[at + 2] !== (low | 0)) {
      this.#close(identifier);
      recent[at] = creation;
      recent[at + 1] = high;
      recent[at + 2] = low;
      recent[at + 3] = identifier.high;
      recent[at + 4] = identifier.low;
      return;
    }
    identifier.high = (recent[at + 3] as number) >>> 0;
    identifier.low = (recent[at + 4] as number) >>> 0;
  }

  #close(identifier: RawIdentifier): void {
    const speck = this.#speck;
    this.#mask(identifier);
    speck.encrypt(identifier.high ^ this.#maskHigh, identifier.low ^ this.#maskLow);
    identifier.high = (speck.high ^ this.#maskHigh) >>> 0;
    identifier.low = (speck.low ^ this.#maskLow) >>> 0;
  }

  /** Reverses {@link Seal.close}. A forged identifier decrypts to random numbers. */
  open(identifier: RawIdentifier): void {
    const speck = this.#speck;
    this.#mask(identifier);
    speck.decrypt(identifier.high ^ this.#maskHigh, identifier.low ^ this.#maskLow);
    identifier.high = (speck.high ^ this.#maskHigh) >>> 0;
    identifier.low = (speck.low ^ this.#maskLow) >>> 0;
  }

  #mask({ kind, creation, words, first, fourth, fifth }: RawIdentifier): void {
    const speck = this.#tweaks;
    if (this.#creations[kind] !== creation) {
      speck.encrypt(creation | 0, kind);
      this.#creations[kind] = creation;
      this.#masks[kind * 2] = speck.high;
      this.#masks[kind * 2 + 1] = speck.low;
    }
    this.#maskHigh = this.#masks[kind * 2] as number;
    this.#maskLow = this.#masks[kind * 2 + 1] as number;
    if (kind !== IDENTIFIER.REFERENCE) return;
    speck.encrypt(this.#maskHigh ^ first, this.#maskLow ^ words);
    if (words > 3) speck.encrypt(speck.high ^ fourth, speck.low ^ fifth);
    this.#maskHigh = speck.high;
    this.#maskLow = speck.low;
  }
}
