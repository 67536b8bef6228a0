import { execFileSync } from "node:child_process";
import { X509Certificate } from "node:crypto";
import { chmodSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, it, vi } from "vitest";
import { type Certificates, makeCertificates } from "../../../../test/support/beam-certificates.ts";
import { describeConfig } from "../../src/cli/describe.ts";
import { type BridgeConfig, parseConfig } from "../../src/config/config.ts";
import { listRisksAsWarnings, ownCluster, refusalOf } from "./support.ts";

listRisksAsWarnings();

let made: Certificates;
beforeAll(() => {
  made = makeCertificates();
  writeFileSync(join(made.folder, "passphrase"), "s3cret\n", { mode: 0o400 });
  writeFileSync(join(made.folder, "text"), "s3cret\n");
});
afterAll(() => made.remove());

const parse = (tls: string): Promise<BridgeConfig> =>
  parseConfig(
    `clusters:
  shop: { node: bridge@10.0.0.5, cookie: a, tls: ${tls} }
  billing: { node: billing_bridge@10.0.0.5, cookie: b }
`,
    { file: join(made.folder, "isthmus.yaml"), env: {} },
  );

async function tlsOf(tls: string) {
  return ownCluster((await parse(tls)).clusters, "shop").tls!;
}

const problems = (tls: string): Promise<string> => refusalOf(parse(tls));

const ALL = "certificate: node.pem, key: node.key, ca: ca.pem";

describe("TLS of a cluster", () => {
  it("is one certificate for both roles, from files beside the configuration", async () => {
    const { dial, accept } = await tlsOf(`{ ${ALL} }`);
    expect(String(dial.cert)).toBe(made.tls.dial.cert);
    expect(accept).toEqual(dial);
    expect(describeConfig(await parse(`{ ${ALL} }`))).toContain("any free port, over TLS");
  });

  it("can differ between the roles", async () => {
    const { dial, accept } = await tlsOf(
      `{ ${ALL}, min_version: TLSv1.3, dial: { server_name: false, passphrase: { file: passphrase } }, accept: { verify: false, fail_if_no_peer_cert: "false", ca: [ca.pem, ca.pem] } }`,
    );
    expect(dial).toMatchObject({ serverName: false, minVersion: "TLSv1.3", passphrase: "s3cret" });
    expect(accept).toMatchObject({ verify: false, failIfNoPeerCert: false, minVersion: "TLSv1.3" });
    expect((accept.ca as unknown[]).length).toBe(2);
    expect(dial).not.toHaveProperty("verify");
  });

  it.each([
    ["{ certificate: node.pem, key: node.key }", "clusters.shop.tls cannot be used. Invalid TLS options"],
    ["{ ca: ca.pem }", "clusters.shop.tls lacks the key certificate"],
    [
      "{ certificate: none.pem, key: node.key, ca: ca.pem }",
      "clusters.shop.tls.certificate cannot be used. The file",
    ],
    ["{ certificate: text, key: node.key, ca: ca.pem }", "clusters.shop.tls.certificate cannot be used."],
    ["{ certificate: node.pem, key: node.key, ca: text }", "text has no certificate in PEM format"],
    [`{ ${ALL}, min_version: TLSv1 }`, "clusters.shop.tls.min_version must be one of TLSv1.2, TLSv1.3."],
    [`{ ${ALL}, cipher: x }`, 'clusters.shop.tls.cipher is not a key here. Did you mean "ciphers"?'],
    [
      `{ ${ALL}, dial: { passphrase: { file: text } } }`,
      "clusters.shop.tls.dial.passphrase.file cannot be used",
    ],
  ])("reports the problem of %s", async (tls, message) => {
    chmodSync(join(made.folder, "text"), 0o644);
    const said = await problems(tls);
    expect(said).toContain(message);
    expect(said).not.toContain("s3cret");
  });

  it("names its files, so that a renewed certificate is noticed", async () => {
    const { files } = await parse(`{ ${ALL} }`);
    expect(files).toContain(join(made.folder, "ca.pem"));
  });
});

describe("the dates of a certificate", () => {
  const warningsOf = async (text: string): Promise<string[]> =>
    (await parse(text)).warnings.flatMap(({ key, message }) =>
      key.includes("tls") ? `${key} ${message}` : [],
    );

  it("are known, and cause a warning when it has expired or soon will", async () => {
    const { certificates } = await parse(`{ ${ALL} }`);
    expect(certificates.map(({ key }) => key)).toEqual([
      "clusters.shop.tls.certificate",
      "clusters.shop.tls.ca",
    ]);
    const { from, to } = certificates[0]!;
    const dayOf = (date: Date): string => date.toISOString().slice(0, 10);
    expect(await warningsOf(`{ ${ALL} }`)).toEqual([]);
    vi.useFakeTimers({ toFake: ["Date"] });
    try {
      vi.setSystemTime(to.getTime() - 3_600_000);
      expect(await warningsOf(`{ ${ALL} }`)).toContain(
        `clusters.shop.tls.certificate expires on ${dayOf(to)}. After that, peers refuse the bridge. Renew it.`,
      );
      vi.setSystemTime(to.getTime() + 60_000);
      expect(await warningsOf(`{ ${ALL} }`)).toEqual([
        `clusters.shop.tls.certificate expired on ${dayOf(to)}, so peers refuse the bridge. Renew it.`,
        `clusters.shop.tls.ca expired on ${dayOf(to)}, so the bridge refuses all peers. Renew it.`,
      ]);
      vi.setSystemTime(from.getTime() - 60_000);
      expect((await warningsOf(`{ ${ALL} }`)).join()).toContain("tls.certificate is not valid before");
    } finally {
      vi.useRealTimers();
    }
  });

  it("watch the CA that expires last if the runtime cannot check a signer", async () => {
    const script = "openssl req -x509 -key ca.key -out lasting.pem -days 90 -subj /CN=lasting";
    execFileSync("sh", ["-ec", script], { cwd: made.folder });
    const watched = async () => {
      const { certificates } = await parse(
        "{ certificate: node.pem, key: node.key, ca: [ca.pem, lasting.pem] }",
      );
      return certificates.at(-1)!.key;
    };
    expect(await watched()).toBe("clusters.shop.tls.ca[0]");

    using _unimplemented = vi.spyOn(X509Certificate.prototype, "checkIssued").mockImplementation(() => {
      throw new Error("Not implemented: crypto.X509Certificate.prototype.checkIssued");
    });
    expect(await watched()).toBe("clusters.shop.tls.ca[1]");
  });

  it("come from the first certificate of a chain to expire, and from the last CA to expire", async () => {
    const script = `openssl req -x509 -key ca.key -out short.pem -days 1 -subj /CN=short
      cat node.pem short.pem > chain.pem; cat short.pem ca.pem > both.pem`;
    execFileSync("sh", ["-ec", script], { cwd: made.folder });
    const chain = "{ certificate: chain.pem, key: node.key, ca: both.pem }";
    const { to } = (await parse(chain)).certificates[0]!;
    const day = to.toISOString().slice(0, 10);
    vi.useFakeTimers({ toFake: ["Date"], now: to.getTime() + 60_000 });
    try {
      expect(await warningsOf(chain)).toEqual([
        `clusters.shop.tls.certificate has a CA in its chain that expired on ${day}, so peers refuse the bridge. Renew it.`,
      ]);
      expect(await warningsOf("{ certificate: node.pem, key: node.key, ca: [short.pem, ca.pem] }")).toEqual([
        `clusters.shop.tls.ca[0] expired on ${day}, so the bridge refuses the peers that this CA has signed. Renew it.`,
      ]);
      vi.setSystemTime(to.getTime() + 2 * 86_400_000);
      expect((await warningsOf(chain)).join()).toContain("tls.ca expired on");
    } finally {
      vi.useRealTimers();
    }
  });
});
