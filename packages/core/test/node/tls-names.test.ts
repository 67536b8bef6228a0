import { startNode } from "@isthmus/core";
import { afterAll, expect, it } from "vitest";
import { Certificates } from "../../../../test/support/certificates.ts";

const made = new Certificates();
afterAll(() => made.remove());

it.each([
  ["js@localhost", true],
  ["admin@elsewhere.example", false],
])("a node named %s needs a certificate for that host where names are checked", async (name, allowed) => {
  const ca = made.authority("authority");
  const both = made.certificate("both", ca, "DNS:localhost");
  const side = { cert: both.cert, key: both.key, ca: ca.cert };
  const options = {
    cookie: "biscuit",
    epmd: false,
    tls: { dial: side, accept: side, checkNames: true },
  } as const;
  const refused: unknown[] = [];
  const note = (fields: object): void => void refused.push(fields);
  const logger = { debug: () => undefined, info: () => undefined, warn: note, error: note };
  await using server = await startNode({
    ...options,
    logger,
    name: "server@localhost",
    listen: { host: "127.0.0.1" },
  });
  const resolver = async () => ({ host: "127.0.0.1", port: server.port!, lowVersion: 5, highVersion: 6 });
  await using node = await startNode({ ...options, name, listen: false, resolver });
  const connected = node.connect("server@localhost").then(
    () => true,
    () => false,
  );
  expect(await connected).toBe(allowed);
  if (!allowed) expect(refused).toContainEqual(expect.objectContaining({ code: "TLS_NAME_MISMATCH" }));
});
