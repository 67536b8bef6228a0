import { IsthmusError } from "./errors.ts";

/**
 * Write `import("name").catch(rethrow)`. A bundler then includes the package if it is installed, but does not
 * need it.
 */
export function rethrow(error: unknown): never {
  throw error;
}

/**
 * Loads an npm package that only some users need.
 * @param user the feature that needs the package, worded as the start of a sentence, such as "The strategy
 * ec2"
 * @throws IsthmusError `PEER_DEPENDENCY_MISSING`
 */
export async function loadOptional<T>(user: string, name: string, load: () => Promise<T>): Promise<T> {
  try {
    return await load();
  } catch (cause) {
    throw new IsthmusError(
      "PEER_DEPENDENCY_MISSING",
      `${user} needs the npm package ${name}, which cannot be loaded. Install it: npm install ${name}.`,
      { cause, context: { package: name } },
    );
  }
}
