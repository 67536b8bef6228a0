import { execFile } from "node:child_process";
import { fileURLToPath } from "node:url";

const program = fileURLToPath(new URL("run.mjs", import.meta.url));

/** How many histories to run. `npm test -- --nightly` asks for many more, and takes the first seed from the date. */
export const histories = Number(process.env["ISTHMUS_HISTORIES"] ?? 400);
export const firstSeed = Number(process.env["ISTHMUS_FIRST_SEED"] ?? 1);

/** Runs the simulator in a process of its own. @returns its output */
export function simulate(...args: (string | number)[]): Promise<string> {
  return new Promise((resolve) =>
    execFile(process.execPath, [program, ...args.map(String)], (_error, stdout, stderr) =>
      resolve(stdout + stderr),
    ),
  );
}
