/** The sizes at which a message is handled in pieces. */
export interface Sizes {
  /** Larger terms are copied in slices. */
  largeTermBytes: number;
  /** The work that a slice does between two clock checks. */
  stepUnits: number;
  /** Larger messages are sent in fragments, as a BEAM sends them. */
  fragmentBytes: number;
  /**
   * The maximum number of bytes written to a stream at once. Small writes let us see that a slow peer is
   * still reading, and other signals have to wait for only one write of a large message.
   */
  writeBytes: number;
}

/** Only the bridge's simulator changes these, so that a message of a few hundred bytes takes the paths of a large one. */
export const SIZES: Sizes = {
  largeTermBytes: 64 * 1024,
  stepUnits: 16 * 1024,
  fragmentBytes: 64 * 1024,
  writeBytes: 512 * 1024,
};
