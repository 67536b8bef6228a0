/**
 * The exit statuses of the `isthmus` CLI.
 *
 * | status | meaning |
 * |---|---|
 * | 0 | success; for `run` and `form`: shut down after a signal |
 * | 1 | failure, which the last message explains; or a second signal forced the shutdown |
 * | 2 | the command line is not valid |
 * | 3 | the configuration is missing or not valid; the message lists every problem with its line |
 */
export const EXIT = { OK: 0, FAILED: 1, USAGE: 2, CONFIG: 3 } as const;

/** Reports an invalid command line in the same form as the argument parser. @returns the exit status */
export function usage(problem: string): number {
  console.error(`error: ${problem}`);
  return EXIT.USAGE;
}

/** Maps an error code to an exit status. */
export function exitStatus(code: string): number {
  return code === "CONFIG_INVALID" || code === "CONFIG_UNREADABLE" ? EXIT.CONFIG : EXIT.FAILED;
}
