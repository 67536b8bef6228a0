import type { Registration } from "../registration.ts";
import { askConsul, type ConsulAccess } from "./consul-api.ts";

export interface RegistrationOptions {
  readonly access: ConsulAccess;
  /** Name of the service. */
  readonly service: string;
  /** @default the host of our node name */
  readonly address: string | undefined;
  /** Our node's distribution port. If undefined, no port is registered. */
  readonly port: number | undefined;
  readonly tags: readonly string[];
  /** Consul marks our node as critical after this many milliseconds without a renewal. */
  readonly ttlMs: number;
}

/** How long a failing instance stays registered. One minute is the minimum that Consul allows. */
const DEREGISTER_AFTER = "1m";

/** Registers our node with the agent as a service instance, with a TTL check that our node keeps renewing. */
export function serviceEntry({
  access,
  service,
  address,
  ttlMs,
  tags,
  port,
}: RegistrationOptions): Registration {
  const put = (path: string, more: object) =>
    askConsul(access, { path: `/agent/${path}`, method: "PUT", ...more });
  // For an unknown check or service, Consul 1.10 and older return 500, and later releases return 404.
  const accept = [404, 500];
  return {
    ttlMs,
    async renew(self, signal) {
      const id = `${service}-${self}`;
      const { status } = await put(`check/pass/${encodeURIComponent(`service:${id}`)}`, { accept, signal });
      const body = {
        ID: id,
        Name: service,
        Port: port,
        Tags: tags,
        Meta: { node: self },
        Address: address ?? self.slice(self.indexOf("@") + 1),
        Check: { TTL: `${ttlMs}ms`, Status: "passing", DeregisterCriticalServiceAfter: DEREGISTER_AFTER },
      };
      if (accept.includes(status)) await put("service/register", { body, signal });
    },
    withdraw: (self, signal) =>
      put(`service/deregister/${encodeURIComponent(`${service}-${self}`)}`, { accept, signal }),
  };
}
