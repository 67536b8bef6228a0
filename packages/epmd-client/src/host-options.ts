import { checkIsOptions, requireShape } from "@isthmus/wire/internal";
import { epmdEnvironment } from "./environment.ts";
import { REQUEST_SHAPE } from "./option-shapes.ts";

const FIRST_USER_PORT = 1024;

/**
 * A string in place of epmd's options means the host, as in `net_adm:names/1`.
 * @throws IsthmusError `EPMD_OPTIONS_INVALID`
 */
export function hostOptions<Options extends { readonly host?: string }>(given: Options | string): Options {
  // `host && { host }` gives an empty string for an empty environment variable.
  if (given === "") return {} as Options;
  if (typeof given === "string") return { host: given } as Options;
  // These numbers do no harm: an index, as `names.map(lookupPort)` passes it, and the port that we use
  // anyway.
  if (typeof given === "number" && (given < FIRST_USER_PORT || given === epmdEnvironment().port))
    return {} as Options;

  checkIsOptions(given, "epmd's options", '{ host: "db1", port: 4369 }', "EPMD_OPTIONS_INVALID");
  return requireShape(given, REQUEST_SHAPE, "EPMD_OPTIONS_INVALID");
}
