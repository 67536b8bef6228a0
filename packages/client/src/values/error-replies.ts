// The atom `:error` and the binary "error" both arrive as the JavaScript string "error", which cannot carry
// its origin. So `ok` cannot know which reply it was given, only which replies it could have been given. It
// throws unless all of those were binaries.

import { nextTurn } from "@isthmus/wire/internal";
import { errorReplies } from "./memory.ts";

/** Records that a request is about to return "error" to the application. */
export function noteErrorReply(isString: boolean): void {
  if (isString) errorReplies.strings++;
  else errorReplies.atoms++;
  resetAfterTurn();
}

/** Whether the "error" that `ok` was given cannot have been the atom. Each call accounts for one reply. */
export function isSurelyString(): boolean {
  if (errorReplies.atoms > 0) {
    errorReplies.atoms--;
    // This call may have been about a string. The atom would then still be on its way to `ok`.
    errorReplies.isMixed = true;
    resetAfterTurn();
  }
  if (errorReplies.isMixed || errorReplies.strings === 0) return false;
  errorReplies.strings--;
  return true;
}

let isResetDue = false;

/**
 * A string counts for one turn of the event loop, which is long enough for `ok(await ...)`. An atom counts
 * until it is checked.
 */
function resetAfterTurn(): void {
  if (isResetDue) return;
  isResetDue = true;
  nextTurn(() => {
    isResetDue = errorReplies.isMixed = false;
    errorReplies.strings = 0;
  });
}
