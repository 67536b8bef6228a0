/**
 * For a file without the key. This is advice and not a warning, so that existing files still pass
 * `check --strict`.
 */
export const BOUNDARY_ADVICE =
  "This file sets no boundary. We recommend boundary: strict, and boundary: log shows what that would deny.";
