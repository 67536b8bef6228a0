// The libraries refuse a misspelt option that would protect something, instead of running without it.

import { checkOptions } from "@isthmus/bridge";
import { connect } from "@isthmus/client";
import { startNode } from "@isthmus/core";
import { startEpmdServer } from "@isthmus/epmd-client";
import { startWebSocketListener, TrunkAcceptor, webSocket } from "@isthmus/trunk";
import { expect, it } from "vitest";
import { STARTER } from "../../../test/support/guides.ts";
import { parseConfig } from "../src/config/config.ts";
import { LEASES, POOL, RUN, WEB } from "./config/complete-files.ts";

const node = (more) => startNode({ name: "a@127.0.0.1", cookie: "c", epmd: false, listen: false, ...more });
const acceptor = () => new TrunkAcceptor({ site: "south" });
const link = { peer: "north", secret: "s".repeat(16), onSession: () => undefined };

it.each([
  ["Write tls instead", () => node({ TLS: {} })],
  ["Write allow instead", () => node({ alow: () => false })],
  ["allow must be a function", () => node({ allow: ["shop1@h"] })],
  ["Write host instead", () => node({ listen: { hosts: "127.0.0.1" } })],
  ["Write checkNames instead", () => node({ tls: { dial: {}, accept: {}, check_names: true } })],
  ["checkNames must be one of", () => node({ tls: { dial: {}, accept: {}, checkNames: "true" } })],
  ["Write tls instead", () => connect("a@127.0.0.1", { cookie: "c", tsl: {} })],
  [
    "Write minVersion instead",
    () => connect("a@127.0.0.1", { cookie: "c", tls: { min_version: "TLSv1.3" } }),
  ],
  ["Write addresses instead", () => startEpmdServer({ port: 0, address: "127.0.0.1" })],
  ["Write tls instead", () => startWebSocketListener({ acceptor: acceptor(), host: "127.0.0.1", tsl: {} })],
  ["Write site instead", async () => webSocket({ url: "wss://127.0.0.1/trunk", tls: { sites: "north" } })],
  ["Write certificate instead", async () => acceptor().accept({ ...link, certificates: true })],
])("%s (%#)", async (message, start) => {
  await expect(start()).rejects.toMatchObject({
    code: expect.stringMatching(/OPTIONS?_INVALID$/),
    message: expect.stringContaining(message),
  });
});

it.each([RUN.replace("${LEASE}", LEASES[0]), POOL, WEB, STARTER])(
  "the bridge knows every key of what a file loads as (%#)",
  async (text) => {
    const env = { SHOP_HOSTS: "10.0.0.1", BILLING_HOSTS: "10.0.1.1" };
    const config = await parseConfig(text, { file: "isthmus.yaml", env, withoutSecrets: true });
    expect(checkOptions(config).filter(({ message }) => message.startsWith("is not"))).toEqual([]);
  },
);
