/** The sizes at which a message is handled in pieces. */
export interface Sizes {
  /** Terms larger than this are copied in slices, over several turns of the event loop. */
  largeTermBytes: number;
  /** How many units of work are done between two checks of the clock. */
  stepUnits: number;
  /** Messages larger than this are sent in fragments of this size, as a BEAM does. */
  fragmentBytes: number;
  /**
   * The maximum number of bytes written to a stream at once. Small writes let us see that a slow peer is
   * still reading. They also shorten the time that other signals wait behind a large message.
   */
  writeBytes: number;
}

/**
 * The sizes in use. They never change in production. The bridge's simulator lowers them to test the code for
 * large messages with messages of a few hundred bytes.
 */
export const SIZES: Sizes = {
  largeTermBytes: 64 * 1024,
  stepUnits: 16 * 1024,
  fragmentBytes: 64 * 1024,
  writeBytes: 512 * 1024,
};
