import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";

setFlagsFromString("--expose-gc");

/** Runs a full collection at once, as `gc()` does under `node --expose-gc`. */
export const collectGarbage: () => void = runInNewContext("gc");
