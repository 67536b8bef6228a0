import { setTimeout as sleep } from "node:timers/promises";
import { getHeapSpaceStatistics, setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";

setFlagsFromString("--expose-gc");
const collect = runInNewContext("gc");

/** The bytes of the live objects, without compiled code. Finalizers run between the collections. */
export async function liveHeap(): Promise<number> {
  for (let i = 0; i < 4; i++) {
    await sleep(50);
    collect();
  }
  return getHeapSpaceStatistics()
    .filter(({ space_name }) => !space_name.startsWith("code"))
    .reduce((sum, space) => sum + space.space_used_size, 0);
}
