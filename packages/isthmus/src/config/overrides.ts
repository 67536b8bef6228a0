// The settings that flags of `isthmus run` override. They let a deployment, such as the Helm chart, set what
// its probes need without editing the user's file.
import type * as v from "valibot";
import type { wholeSchema } from "./schema.ts";

/** The flags of `isthmus run` that override the file, at the start and at every reload. */
export interface Overrides {
  readonly adminListenHost?: string;
  readonly adminListenPort?: number;
  /** Added to the file's `admin.hosts`. */
  readonly adminHosts?: readonly string[];
  readonly acceptOpenAdminPort?: boolean;
  readonly watchConfig?: boolean;
}

type File = v.InferOutput<typeof wholeSchema>;

/**
 * Applies the overrides to a file that has passed the schema, so that they cannot make an invalid file load.
 */
export function withOverrides(file: File, overrides: Overrides = {}): File {
  const { adminListenHost: host, adminListenPort: port, adminHosts = [], watchConfig } = overrides;
  const turnsOn = host !== undefined || port !== undefined;
  const admin = file.admin ?? (turnsOn ? { listen: { host: "127.0.0.1", port: 4390 } } : undefined);
  return {
    ...file,
    watch_config: watchConfig ?? file.watch_config,
    admin: admin && {
      ...admin,
      listen: { host: host ?? admin.listen.host, port: port ?? admin.listen.port },
      hosts: [...(admin.hosts ?? []), ...adminHosts],
    },
  };
}
