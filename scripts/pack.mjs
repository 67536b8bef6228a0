// `npm run pack`: builds the packages and packs them into the folder `packed`. See docs/install.md.
import { mkdirSync, rmSync } from "node:fs";
import { join } from "node:path";
import { build, ensureInstalled } from "./lib/ensure-workspace.mjs";
import { packAll } from "./lib/pack.mjs";
import { root } from "./lib/root.mjs";
import { main, StepFailed } from "./lib/run.mjs";

await main(async () => {
  await ensureInstalled();
  if (!(await build())) throw new StepFailed("The packages do not compile.");
  const folder = join(root, "packed");
  rmSync(folder, { recursive: true, force: true });
  mkdirSync(folder);
  const packed = await packAll(folder);
  console.log(
    `Packed ${packed.length} packages. Each file in ${folder}/alone can be installed by itself, for example:\n  npm install ${folder}/alone/isthmus.tgz`,
  );
  return 0;
});
