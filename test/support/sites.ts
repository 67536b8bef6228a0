import { createRequire } from "node:module";
import { onTestFinished } from "vitest";
import { TrunkAcceptor } from "../../packages/trunk/src/acceptor.ts";
import { type DialOptions, dialTrunk } from "../../packages/trunk/src/dial.ts";
import type { LinkOptions, TrunkLink } from "../../packages/trunk/src/link.ts";
import { type WebSocketOptions, webSocket } from "../../packages/trunk/src/ws-client.ts";
import {
  startWebSocketListener,
  type WebSocketListener,
  type WebSocketListenerOptions,
} from "../../packages/trunk/src/ws-server.ts";
import { Ledger } from "./ledger.ts";

/** The npm package of the trunk; the workspace itself does not have it. */
export const { WebSocket } = createRequire(new URL("../../packages/trunk/package.json", import.meta.url))(
  "ws",
) as typeof import("ws");

export const SECRET = "a secret that both sites have";

/** Ends something after the test. */
export function ending<T>(thing: T, end: (thing: T) => unknown): T {
  onTestFinished(async () => void (await end(thing)));
  return thing;
}

/** The site that listens, on loopback. */
export interface South {
  readonly acceptor: TrunkAcceptor;
  readonly listener: WebSocketListener;
  readonly link: TrunkLink;
  readonly ledger: Ledger;
}

/** Starts the site "south", which lets "north" connect. */
export async function startSouth(
  accept: Partial<LinkOptions> = {},
  listen: Partial<WebSocketListenerOptions> = {},
  acceptor: Partial<ConstructorParameters<typeof TrunkAcceptor>[0]> = {},
): Promise<South> {
  const ledger = new Ledger();
  const { logger, onSession } = ledger;
  const accepting = ending(new TrunkAcceptor({ site: "south", logger, ...acceptor }), (one) => one.close());
  const link = accepting.accept({ peer: "north", secret: SECRET, onSession, ...accept });
  const listener = await startWebSocketListener({ acceptor: accepting, host: "127.0.0.1", ...listen });
  ending(listener, (one) => one.close());
  return { acceptor: accepting, listener, link, ledger };
}

/** Starts the site "north", which connects to south. */
export function startNorth(
  way: Partial<WebSocketOptions> & { readonly port?: number },
  dial: Partial<DialOptions> = {},
): { readonly link: TrunkLink; readonly ledger: Ledger } {
  const ledger = new Ledger();
  const { port, ...rest } = way;
  const link = dialTrunk({
    site: "north",
    peer: "south",
    secret: SECRET,
    onSession: ledger.onSession,
    logger: ledger.logger,
    open: webSocket({ url: `ws://127.0.0.1:${port}/trunk`, environment: {}, ...rest }),
    backoff: { firstMs: 2, maxMs: 100 },
    ...dial,
  });
  ending(link, (one) => one.close());
  return { link, ledger };
}
