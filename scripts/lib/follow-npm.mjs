// npm starts a script through a shell, and passes SIGTERM on to that shell only. Debian's dash then exits
// without telling the script. `exec` in package.json would remove the shell, but cmd.exe does not know it.
// dash holds back a SIGINT that is sent to npm alone. Ctrl-C is not affected, as it reaches all processes.

const CHECK_MS = 100;

/**
 * Sends SIGTERM to this process when the shell that npm has started it with is gone. A script that was
 * started in another way may outlive its parent, as with `nohup node scripts/start.mjs &`.
 * @returns {void}
 */
export function stopWithNpm() {
  if (process.env.npm_lifecycle_event === undefined) return;
  const parent = process.ppid;
  const timer = setInterval(() => {
    if (process.ppid === parent) return;
    clearInterval(timer);
    process.kill(process.pid, "SIGTERM");
  }, CHECK_MS).unref();
}
