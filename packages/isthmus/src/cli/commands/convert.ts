import { writeFileSync } from "node:fs";
import { convert as toYaml } from "../../convert/convert.ts";
import { ask, evaluate } from "../../convert/settings.ts";
import { EXIT } from "../exit-status.ts";
import { type AccessOptions, accessOf } from "../node-access.ts";

/** The flags of `isthmus convert`. */
export interface ConvertOptions extends AccessOptions {
  /** The file to write, which must not exist. @default standard output */
  readonly out?: string | undefined;
  /**
   * Values for the environment variables that the project reads. `NAME=VALUE` sets a variable, and `NAME`
   * alone says that the variable is not set.
   */
  readonly env: readonly string[];
  /** A running node to read the configuration from, instead of a file. */
  readonly node?: string | undefined;
}

/**
 * `isthmus convert` turns a libcluster or skycluster configuration into a file for `isthmus form`.
 * @throws IsthmusError `CONFIG_UNREADABLE`, or any error from the conversion
 */
export async function convert(file: string, options: ConvertOptions): Promise<number> {
  const { out, env, node } = options;
  const settings = node === undefined ? await evaluate(file, env) : await ask(node, accessOf(options));
  const yaml = await toYaml(settings, node ?? file);
  if (out === undefined) {
    process.stdout.write(yaml);
    return EXIT.OK;
  }
  try {
    writeFileSync(out, yaml, { flag: "wx", mode: 0o600 });
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== "EEXIST") throw error;
    console.error(`isthmus: ${out} exists and was not changed. Choose another name, or remove the file.`);
    return EXIT.FAILED;
  }
  console.error(`${out} written. Read its comments, then try: isthmus form --dry-run ${out}`);
  return EXIT.OK;
}
