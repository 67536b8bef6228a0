/** The sizes at which a message is handled in pieces. */
export interface Sizes {
  /** Terms larger than this are copied in slices, over several turns of the event loop. */
  largeTermBytes: number;
  /** How many units of work a slice does before it checks the clock. */
  stepUnits: number;
  /** Messages larger than this are sent in fragments of this size, as a BEAM does. */
  fragmentBytes: number;
  /**
   * The maximum number of bytes written to a stream at once. Small writes let us see that a slow peer is
   * still reading, and other signals have to wait for only one write of a large message.
   */
  writeBytes: number;
}

/** Only the bridge's simulator changes these sizes, so that messages of a few hundred bytes exercise the code for large ones. */
export const SIZES: Sizes = {
  largeTermBytes: 64 * 1024,
  stepUnits: 16 * 1024,
  fragmentBytes: 64 * 1024,
  writeBytes: 512 * 1024,
};
