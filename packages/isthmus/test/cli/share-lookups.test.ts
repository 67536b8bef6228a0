import { createSocket } from "node:dgram";
import { once } from "node:events";
import { createServer, get } from "node:http";
import type { AddressInfo } from "node:net";
import { expect, it, onTestFinished } from "vitest";
import { shareLookups } from "../../src/cli/share-lookups.ts";

it("resolves host names, but not IP addresses, for connections without their own lookup function", async () => {
  const asked: string[] = [];
  onTestFinished(
    shareLookups((host, { all }, callback) => {
      asked.push(host);
      setImmediate(() => callback(null, all ? [{ address: "127.0.0.1", family: 4 }] : "127.0.0.1", 4));
    }),
  );
  const server = createServer((_, response) => response.end()).listen(0, "127.0.0.1");
  const udp = createSocket("udp4");
  onTestFinished(() => {
    server.close();
    udp.close();
  });
  await once(server, "listening");
  const { port } = server.address() as AddressInfo;
  const [response] = await once(get({ host: "lease.invalid", port, agent: false }), "response");
  expect(response.resume().statusCode).toBe(200);
  udp.connect(port, "gossip.invalid");
  await once(udp, "connect");
  expect(asked).toEqual(["lease.invalid", "gossip.invalid"]);
});
