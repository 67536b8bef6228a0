import { checkIsOptions } from "@isthmus/wire/internal";

/**
 * A string in place of epmd's options means the host, as in `net_adm:names/1`.
 * @throws IsthmusError `EPMD_OPTIONS_INVALID`
 */
export function hostOptions<Options extends { readonly host?: string }>(given: Options | string): Options {
  if (typeof given === "string") return { host: given } as Options;

  checkIsOptions(given, "epmd's options", '{ host: "db1", port: 4369 }', "EPMD_OPTIONS_INVALID");
  return given;
}
