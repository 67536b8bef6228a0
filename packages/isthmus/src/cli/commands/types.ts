import { askNode } from "../../running-node.ts";
import { beamFiles, beamsOfNode, generateTypes } from "../../types/generate.ts";
import type { Profile } from "../../types/typescript.ts";
import { EXIT } from "../exit-status.ts";

interface TypesOptions {
  readonly node?: string;
  readonly cookieFile?: string;
  readonly lib?: readonly string[];
  readonly profile: Profile;
}

/** `isthmus types`: prints TypeScript for the functions of compiled modules. */
export async function types(sources: readonly string[], options: TypesOptions): Promise<number> {
  const { node, cookieFile, lib = [], profile } = options;
  const { text, without } =
    node === undefined
      ? await generateTypes(beamFiles(sources, lib), profile)
      : await askNode(node, cookieFile, async (call) =>
          generateTypes(await beamsOfNode(sources, call), profile),
        );
  process.stdout.write(text);
  if (without.length > 0)
    console.error(
      `isthmus: these modules were left out because they have no debug information: ${without.join(", ")}`,
    );
  return EXIT.OK;
}
