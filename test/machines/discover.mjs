// Runs on Windows, and prints one line for each way to write the command of a custom strategy.
import { readFileSync, writeFileSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import { discoverNodes } from "isthmus/strategies";
import { custom } from "isthmus/strategies/custom";

const HANG = "fs.writeFileSync('pid', String(process.pid)); setInterval(() => {}, 1000)";

writeFileSync("nodes.bat", "@echo shop1@127.0.0.1\r\n");
for (const options of [
  { command: ["nodes"] },
  { command: ["nodes.bat"] },
  { command: ["cmd", "/c", "nodes.bat"] },
  { command: ["echo shop1@127.0.0.1"], shell: true },
  { command: [process.execPath, "-e", HANG] },
]) {
  const found = discoverNodes(custom({ ...options, timeout: 20_000 }), {
    self: "me@127.0.0.1",
    timeoutMs: 60_000,
  });
  const result = await found.then(([first]) => first.node).catch(({ message }) => message);
  process.stdout.write(`${result}\n`);
}

const pid = Number(readFileSync("pid", "utf8"));
for (let attempt = 0; attempt < 600 && isRunning(pid); attempt++) await sleep(100);
process.stdout.write(`the command ${isRunning(pid) ? "is still running" : "has ended"}\n`);

/** @param {number} pid @returns {boolean} */
function isRunning(pid) {
  try {
    return process.kill(pid, 0);
  } catch {
    return false;
  }
}
