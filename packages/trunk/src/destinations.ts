// A transport is only a function, so this file remembers where ours connect. The bridge refuses a plain
// connection to another machine unless its user has accepted that.
import type { OpenWire } from "./dial.ts";
import { natsTarget } from "./nats-target.ts";

/** The hosts that a transport connects to. */
export interface Destination {
  readonly hosts: readonly string[];
  readonly isEncrypted: boolean;
}

const destinations = new WeakMap<OpenWire, Destination>();

/** Notes where a transport connects to, so that the bridge can tell whether it is encrypted. */
export function withDestination(destination: Destination, open: OpenWire): OpenWire {
  destinations.set(open, destination);
  return open;
}

/** Undefined for a transport that a program has written itself. */
export function destinationOf(open: OpenWire): Destination | undefined {
  return destinations.get(open);
}

/** A proxy counts too, because everything crosses the network on its way there. */
export function webSocketDestination(url: URL, proxy: URL | undefined): Destination {
  return {
    hosts: (proxy === undefined ? [url] : [url, proxy]).map(hostOf),
    isEncrypted: url.protocol === "wss:",
  };
}

/** @throws IsthmusError `TRUNK_OPTIONS_INVALID` */
export function natsDestination(options: Parameters<typeof natsTarget>[0]): Destination {
  const { servers, tls } = natsTarget(options);
  return {
    hosts: servers.map((server) => hostOf(new URL(`nats://${server}`))),
    isEncrypted: tls !== undefined,
  };
}

function hostOf({ hostname }: URL): string {
  return hostname.replace(/^\[|\]$/g, "").toLowerCase();
}
