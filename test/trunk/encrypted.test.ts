import { describe, expect, it } from "vitest";
import { freePort } from "../support/epmd.ts";
import type { South } from "../support/sites.ts";
import { ending, startNorth, startSouth } from "../support/sites.ts";
import { makeCertificates, type SiteCertificate } from "../support/trunk-certificates.ts";
import { startConnectProxy } from "./connect-proxy.ts";

const [host, north, south, west, expired] = makeCertificates(
  "127.0.0.1",
  "north",
  "south",
  "west",
  "expired",
) as [SiteCertificate, SiteCertificate, SiteCertificate, SiteCertificate, SiteCertificate];
const [foreign] = makeCertificates("north") as [SiteCertificate];

const wss = ({ listener }: South): string => `wss://127.0.0.1:${listener.port}/trunk`;
const plain = ({ cert, key }: SiteCertificate): { cert: string; key: string } => ({ cert, key });

/** Both carry something, or neither is ever up. */
async function works(site: ReturnType<typeof startNorth>, remote: South): Promise<void> {
  await Promise.all([site.ledger.up(), remote.ledger.up()]);
  for (const { ledger } of [site, remote]) ledger.send(100_000);
  await Promise.all([site.ledger.caughtUp(remote.ledger), remote.ledger.caughtUp(site.ledger)]);
  expect([site.ledger.faults, remote.ledger.faults]).toEqual([[], []]);
}

/** Connects, and says why it did not work. */
async function failure(
  way: Parameters<typeof startNorth>[0],
  dial: Parameters<typeof startNorth>[1] = {},
): Promise<string> {
  const reasons: string[] = [];
  const log = (fields: Readonly<Record<string, unknown>>): void => {
    reasons.push(`${fields["code"]} ${fields["reason"]}`);
  };
  const site = startNorth(way, { ...dial, logger: { debug: log, info: log, warn: log, error: log } });
  await expect.poll(() => reasons.length).toBeGreaterThan(0);
  expect(site.link.state).toBe("down");
  return reasons[0]!;
}

describe("a trunk over TLS", () => {
  it("with the secret", async () => {
    const remote = await startSouth({}, { tls: plain(host) });
    await works(startNorth({ url: wss(remote), tls: { ca: host.ca } }), remote);
  });

  it("refuses a certificate for another host, or of another authority", async () => {
    const wrong = await startSouth({}, { tls: plain(west) });
    expect(await failure({ url: wss(wrong), tls: { ca: host.ca } })).toContain("TRUNK_UNREACHABLE");
    const right = await startSouth({}, { tls: plain(host) });
    expect(await failure({ url: wss(right), tls: { ca: foreign.ca } })).toContain("TRUNK_UNREACHABLE");
    expect(await failure({ url: wss(right) })).toContain("TRUNK_UNREACHABLE");
    expect(right.ledger.events).toEqual([]);
  });

  it("with certificates of the sites in place of a secret", async () => {
    const remote = await startSouth({ secret: undefined, certificate: true } as object, { tls: south });
    const way = { url: wss(remote), tls: { ...north, site: "south" } };
    await works(startNorth(way, { secret: undefined, certificate: true } as object), remote);
  });

  it("with both", async () => {
    const remote = await startSouth({ certificate: true }, { tls: south });
    await works(
      startNorth({ url: wss(remote), tls: { ...north, site: "south" } }, { certificate: true }),
      remote,
    );
  });

  it("refuses a site with the certificate of another site or authority, or without one", async () => {
    const remote = await startSouth({ secret: undefined, certificate: true } as object, { tls: south });
    const known = { secret: undefined, certificate: true } as object;
    expect(await failure({ url: wss(remote), tls: { ...west, site: "south" } }, known)).toContain(
      "TRUNK_AUTHENTICATION",
    );
    expect(
      await failure({ url: wss(remote), tls: { ...plain(foreign), ca: south.ca, site: "south" } }, known),
    ).toMatch(/TRUNK_UNREACHABLE|TRUNK_BROKEN/);
    expect(await failure({ url: wss(remote), tls: { ca: south.ca, site: "south" } }, known)).toMatch(
      /TRUNK_UNREACHABLE|TRUNK_BROKEN/,
    );
    expect(await failure({ url: wss(remote), tls: { ...expired, site: "south" } }, known)).toContain(
      "Our own certificate has expired",
    );
    expect(await failure({ url: wss(remote), tls: { ...north, site: "west" } }, known)).toContain(
      "does not contain the site name west",
    );
    expect(remote.ledger.events).toEqual([]);
  });

  it("refuses a site without TLS when a certificate is required", async () => {
    const remote = await startSouth({ certificate: true });
    expect(await failure({ port: remote.listener.port })).toContain("TRUNK_AUTHENTICATION");
  });
});

describe("a trunk through an HTTP proxy", () => {
  it.each(["ws", "wss"] as const)("%s, by an option or by the environment", async (protocol) => {
    const remote = await startSouth({}, protocol === "ws" ? {} : { tls: plain(host) });
    const proxy = ending(await startConnectProxy({ credentials: "user:pass word" }), (one) => one.close());
    const address = `http://user:pass%20word@127.0.0.1:${proxy.port}`;
    const way = { url: `${protocol}://127.0.0.1:${remote.listener.port}/trunk`, tls: { ca: host.ca } };
    const first = startNorth({ ...way, proxy: address });
    await works(first, remote);
    first.link.close();
    const variable = protocol === "ws" ? "HTTP_PROXY" : "HTTPS_PROXY";
    await remote.ledger.until(() => remote.link.state === "down", "never lost");
    await works(startNorth({ ...way, environment: { [variable]: address } }), remote);
    expect(proxy.targets).toEqual(Array(2).fill(`127.0.0.1:${remote.listener.port}`));
  });

  it("that is reached over TLS itself", async () => {
    const remote = await startSouth({}, { tls: plain(host) });
    const proxy = ending(await startConnectProxy({ tls: host }), (one) => one.close());
    const way = { url: wss(remote), tls: { ca: host.ca }, proxy: `https://127.0.0.1:${proxy.port}` };
    // the proxy's certificate is checked as well
    expect(await failure(way)).toContain("through the proxy https://127.0.0.1");
    await works(startNorth({ ...way, proxyCa: host.ca }), remote);
  });

  it("is not used for hosts in NO_PROXY", async () => {
    const remote = await startSouth();
    const environment = { http_proxy: `127.0.0.1:${await freePort()}`, no_proxy: "example.org, 127.0.0.1" };
    await works(startNorth({ port: remote.listener.port, environment }), remote);
  });

  it("names a proxy that refuses, without its password", async () => {
    const remote = await startSouth();
    const proxy = ending(await startConnectProxy({ credentials: "user:right" }), (one) => one.close());
    const way = { port: remote.listener.port, proxy: `http://user:wrong-password@127.0.0.1:${proxy.port}` };
    const reason = await failure(way);
    expect(reason).toContain(`through the proxy http://127.0.0.1:${proxy.port}`);
    expect(reason).toContain("407");
    expect(reason).not.toContain("wrong-password");
    const nothing = `http://127.0.0.1:${await freePort()}`;
    expect(await failure({ port: remote.listener.port, proxy: nothing })).toContain("ECONNREFUSED");
  });
});
