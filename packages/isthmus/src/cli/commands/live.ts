import { get } from "node:http";
import { nameCauses } from "@isthmus/wire/internal";
import { EXIT } from "../exit-status.ts";

/** The bridge must answer within this time. */
const ANSWER_MS = 5_000;

/**
 * `isthmus status --live`: checks that the bridge's process responds, regardless of its clusters. Health checks run
 * this command frequently, so this file imports as little code as possible.
 * @throws IsthmusError `STATUS_UNREACHABLE`
 */
export async function checkLiveness(urls: readonly string[]): Promise<number> {
  await Promise.all(urls.map(ask));
  console.log("lives");
  return EXIT.OK;
}

async function ask(url: string): Promise<void> {
  try {
    const status = await new Promise<number | undefined>((resolve, reject) => {
      const signal = AbortSignal.timeout(ANSWER_MS);
      get(new URL("/livez", url), { agent: false, signal }, (response) => {
        response.resume();
        resolve(response.statusCode);
      }).on("error", reject);
    });
    if (status !== 200) throw new Error(`it answered with status ${status}`);
  } catch (cause) {
    const { unreachable } = await import("./status.ts");
    throw unreachable(url, nameCauses(cause as Error).message, cause);
  }
}
