// `npm run pack`: builds the packages and packs them into the folder `packed`. See docs/path/install.md.
// It also writes the chart and the Mix package there, so that you can read them as they would be published.
import { mkdirSync, rmSync } from "node:fs";
import { join } from "node:path";
import { build, ensureInstalled } from "./lib/ensure-workspace.mjs";
import { packAll } from "./lib/pack.ts";
import { root } from "./lib/root.mjs";
import { main, StepFailed } from "./lib/run.mjs";
import { writeChart, writeMixPackage } from "./lib/write-sources.ts";

await main(async () => {
  await ensureInstalled();
  if (!(await build())) throw new StepFailed("The packages do not compile.");
  const folder = join(root, "packed");
  rmSync(folder, { recursive: true, force: true });
  mkdirSync(folder);
  const packed = await packAll(folder);
  writeChart(join(folder, "chart"));
  writeMixPackage(join(folder, "hex"));
  console.log(
    `Packed ${packed.length} packages. Each file in ${folder}/alone can be installed by itself, for example:\n  npm install ${folder}/alone/isthmus.tgz`,
  );
  return 0;
});
