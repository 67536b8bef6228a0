// Which CA the status and the metrics watch.
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, it, onTestFinished, vi } from "vitest";
import { Certificates } from "../../../../test/support/certificates.ts";
import { parseConfig } from "../../src/config/config.ts";
import { listRisksAsWarnings } from "./support.ts";

listRisksAsWarnings();

const DAY_MS = 86_400_000;
const OWN = "certificate: own.pem, key: own.key";
const CROSS = "certificate: cross.pem, key: own.key";

describe("the watched CA", () => {
  let made: Certificates;
  beforeAll(() => {
    made = new Certificates();
    const [retired, signer, successor] = [
      made.authority("retired", 5),
      made.authority("signer", 100),
      made.authority("successor", 900),
    ];
    const own = made.certificate("own", signer, "IP:127.0.0.1", 365);
    made.file("cross.pem", own.cert + made.crossSign(signer, retired, 400).cert);
    made.file("all.pem", `${retired.cert}${signer.cert}${successor.cert}`.replaceAll("\n", "\r\n"));
    made.file("intermediate.pem", made.crossSign(signer, successor, 50).cert);
    made.file("renewed.pem", signer.cert + made.renew(signer, 500).cert);
  });
  afterAll(() => made.remove());

  const parse = (tls) =>
    parseConfig(
      `clusters:
  shop: { node: bridge@127.0.0.1, cookie: a, tls: { ${tls} } }
  billing: { node: other@127.0.0.1, cookie: b }`,
      { file: join(made.folder, "isthmus.yaml"), env: {} },
    );

  it.each([
    ["has signed our certificate, even beside its successor", `${OWN}, ca: all.pem`, "ca", 100],
    ["is found in a list", `${OWN}, ca: [retired.pem, signer.pem, successor.pem]`, "ca[1]", 100],
    ["is found for a certificate of one role", `ca: all.pem, accept: { ${OWN} }`, "ca", 100],
    ["is the renewed one, if it has kept its key", `${OWN}, ca: renewed.pem`, "ca", 500],
    ["is the trusted root, although an older one has signed it too", `${CROSS}, ca: all.pem`, "ca", 100],
    ["is the older root, if only that is trusted", `${CROSS}, ca: [successor.pem, retired.pem]`, "ca[1]", 5],
    [
      "is the intermediate, if it expires before its root",
      `${OWN}, ca: [successor.pem, intermediate.pem]`,
      "ca[1]",
      50,
    ],
    [
      "expires last, if none has signed our certificate",
      `${OWN}, ca: [successor.pem, retired.pem]`,
      "ca[0]",
      900,
    ],
  ])("%s", async (_, tls, key, days) => {
    const [, ...watched] = (await parse(tls)).certificates;
    expect(watched.map((one) => [one.key, Math.round((one.to - one.from) / DAY_MS)])).toEqual([
      [`clusters.shop.tls.${key}`, days],
    ]);
  });

  it.each(["all.pem", "signer.pem"])("gets one warning before it expires, in %s", async (ca) => {
    vi.useFakeTimers({ toFake: ["Date"], now: Date.now() + 95 * DAY_MS });
    onTestFinished(() => void vi.useRealTimers());
    const { warnings } = await parse(`${OWN}, ca: ${ca}`);
    expect(JSON.stringify(warnings).match(/expires on/g)).toHaveLength(1);
  });
});
