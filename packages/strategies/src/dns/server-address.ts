import { isIP, isIPv6 } from "node:net";

/** The address of a name server. */
export interface ServerAddress {
  readonly host: string;
  readonly port: number;
}

/** Parses `10.0.0.10`, `10.0.0.10:53`, `fd00::10` or `[fd00::10]:53`. Returns undefined for anything else. */
export function parseServerAddress(text: string): ServerAddress | undefined {
  const [, six, four, port = "53"] = /^(?:\[(.+)\]|([\d.]+))(?::(\d{1,5}))?$/.exec(text) ?? [];
  const host = six ?? four ?? text;
  const isAddress = six === undefined ? isIP(host) !== 0 : isIPv6(six);
  return isAddress && Number(port) >= 1 && Number(port) <= 65_535 ? { host, port: Number(port) } : undefined;
}
