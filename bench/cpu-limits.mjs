// Measures what 100 calls a second do to a new standalone binary under a container's CPU limit. It imitates
// the limit by pausing the process, so it needs neither root nor cgroups.
//
//   node bench/cpu-limits.mjs [--rounds 3]
import { setTimeout as sleep } from "node:timers/promises";
import { cpuOf, options, print } from "./measure.mjs";
import { startStarter } from "./starter-scene.mjs";
import { spread, table } from "./table.mjs";

/** In thousandths of a core, as Kubernetes writes them. */
const LIMITS = [1000, 250, 100, 50];
/** The period in which Linux enforces a limit. */
const PERIOD_MS = 100;
const CALLS_PER_SECOND = 100;
const SECONDS = 10;

/**
 * Pauses a process whenever it has used its share of a period. What it has used beyond that counts against
 * the next period.
 * @param {number} pid @param {number} limit @param {AbortSignal} signal @returns {Promise<void>}
 */
async function throttle(pid, limit, signal) {
  const shareUs = limit * PERIOD_MS;
  let allowedUs = cpuOf([pid]);
  while (!signal.aborted) {
    const end = performance.now() + PERIOD_MS;
    allowedUs = Math.min(allowedUs, cpuOf([pid])) + shareUs;
    while (performance.now() < end) {
      process.kill(pid, cpuOf([pid]) < allowedUs ? "SIGCONT" : "SIGSTOP");
      await sleep(1);
    }
  }
}

const { shop, startBridge } = await startStarter();

/** @param {number} limit @returns {Promise<{ failed: number, slowestMs: number, used: number }>} */
async function measureNewBridge(limit) {
  const bridge = await startBridge();
  await shop.ask("await");
  const [before, startedAt] = [cpuOf([bridge.pid]), performance.now()];
  const done = new AbortController();
  const throttled = throttle(bridge.pid, limit, done.signal);
  const [failed, slowestMs] = JSON.parse(await shop.ask(`steady ${CALLS_PER_SECOND} ${SECONDS}`));
  const used = (cpuOf([bridge.pid]) - before) / (performance.now() - startedAt);

  done.abort();
  await throttled;
  bridge.stop();
  return { failed, slowestMs, used };
}

const rows = [];
for (const limit of LIMITS) {
  const rounds = [];
  for (let round = 0; round < Number(options.rounds); round++) rounds.push(await measureNewBridge(limit));

  const failed = rounds.reduce((sum, one) => sum + one.failed, 0);
  rows.push([
    `\`${limit}m\``,
    `${failed} of ${(rounds.length * CALLS_PER_SECOND * SECONDS).toLocaleString("en")}`,
    spread(rounds.map(({ slowestMs }) => slowestMs)),
    spread(rounds.map(({ used }) => used)),
  ]);
}
print(table(["CPU limit", "failed calls", "slowest call, ms", "CPU used, thousandths of a core"], rows));
