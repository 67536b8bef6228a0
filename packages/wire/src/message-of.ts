/** Returns the message of whatever was thrown, which need not be an error. */
export function messageOf(thrown: unknown): string {
  return Error.isError(thrown) ? thrown.message : String(thrown);
}
