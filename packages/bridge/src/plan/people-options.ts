import type { AcceptsWarnings } from "./acceptance.ts";

/** The people who may use `isthmus attach`. Each of them can run any code in the cluster. */
export interface PeopleOptions {
  /** The local cluster that they reach. */
  readonly cluster: string;
  /** The file that gets a line of JSON for everything they send. A reload opens it again. */
  readonly record: string;
  /** Each person's name and secret. The secret has at least 16 bytes. */
  readonly allow: Readonly<Record<string, AcceptsWarnings & { readonly secret: string }>>;
}
