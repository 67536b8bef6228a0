import type {
  CredentialOptions,
  NatsListenerOptions,
  OpenWire,
  TrunkLimits,
  WebSocketListenerOptions,
} from "@isthmus/trunk";
import type { BackoffOptions } from "@isthmus/wire";
import type { AcceptsWarnings } from "./acceptance.ts";

/** This site's name, and its connections to the bridges of other sites. */
export interface TrunkOptions extends AcceptsWarnings {
  /** Our site's name. */
  readonly site: string;
  /** Address at which other sites connect by WebSocket. Its `host` defaults to `0.0.0.0`. @default none */
  readonly listen?: Omit<WebSocketListenerOptions, "acceptor"> | undefined;
  /** NATS system over which other sites connect. @default none */
  readonly nats?: Omit<NatsListenerOptions, "acceptor"> | undefined;
  /** The other sites, by name. */
  readonly sites: Readonly<Record<string, SiteOptions>>;
}

/** How to reach and authenticate another site. */
export interface SiteOptions extends AcceptsWarnings, CredentialOptions {
  /**
   * The transports for connecting to the site, which are tried in turn. Leave this out for a site that
   * connects to us.
   */
  readonly open?: readonly OpenWire[] | undefined;
  /** Delays between attempts to connect. @default 200 ms to 10 s */
  readonly backoff?: BackoffOptions | undefined;
  /** Limits that apply separately to each link between a local cluster and a cluster at this site. */
  readonly limits?: Partial<TrunkLimits> | undefined;
}
