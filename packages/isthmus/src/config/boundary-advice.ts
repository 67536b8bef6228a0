/** For a file without the key. It is no warning, because `check --strict` would fail many released files. */
export const BOUNDARY_ADVICE =
  "This file sets no boundary. We recommend boundary: strict, and boundary: log shows what that would deny.";
