import { execFile } from "node:child_process";
import { fileURLToPath } from "node:url";

const program = fileURLToPath(new URL("run.mjs", import.meta.url));

/** Runs the simulator in a process of its own. @returns its output */
export function simulate(...args: (string | number)[]): Promise<string> {
  return new Promise((resolve) =>
    execFile(process.execPath, [program, ...args.map(String)], (_error, stdout, stderr) =>
      resolve(stdout + stderr),
    ),
  );
}
