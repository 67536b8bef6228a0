import { spawnSync } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";

/** The file paths and PEM contents of a certificate or CA. */
export interface Certificate {
  readonly certFile: string;
  readonly keyFile: string;
  readonly cert: string;
  readonly key: string;
}

/**
 * Waits until the certificates that were just made for 0 days have expired. OpenSSL 3.6 refuses a negative
 * number of days, and 3.0 cannot be given a date. A certificate is valid through its last second.
 */
export function waitForExpiry(): void {
  const expired = (Math.floor(Date.now() / 1000) + 1) * 1000 + 20;
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, expired - Date.now());
}

/** A folder with certificates made by openssl, for one test file. */
export class Certificates {
  readonly folder = mkdtempSync(join(tmpdir(), "isthmus-tls-"));
  #serial = 1;

  /** Creates a self-signed CA. */
  authority(name: string, days = 2): Certificate {
    const files = this.#files(name);
    this.#openssl([
      "req",
      "-x509",
      "-newkey",
      "ec",
      "-pkeyopt",
      "ec_paramgen_curve:prime256v1",
      "-nodes",
      "-keyout",
      files.keyFile,
      "-out",
      files.certFile,
      "-subj",
      `/CN=${name}`,
      "-days",
      String(days),
      "-addext",
      "keyUsage=critical,keyCertSign,cRLSign",
    ]);
    return read(files);
  }

  /** The same CA with another validity period. With 0 days, it has expired. */
  renew({ certFile, keyFile }: Certificate, days: number): Certificate {
    const renewed = `${certFile}.${days}`;
    this.#openssl(["x509", "-in", certFile, "-signkey", keyFile, "-days", String(days), "-out", renewed]);
    return read({ certFile: renewed, keyFile });
  }

  /** The same CA with its own key, but signed by another one. */
  crossSign({ certFile, keyFile }: Certificate, signer: Certificate, days: number): Certificate {
    const signed = `${certFile}.cross`;
    const by = ["-CA", signer.certFile, "-CAkey", signer.keyFile, "-set_serial", String(++this.#serial)];
    // The old extensions would still name the CA itself as the signer.
    const extensions = ["-clrext", "-extfile", this.file("cross.ext", "basicConstraints=critical,CA:TRUE\n")];
    this.#openssl(["x509", "-in", certFile, ...by, ...extensions, "-days", String(days), "-out", signed]);
    return read({ certFile: signed, keyFile });
  }

  /** A certificate for the given `subjectAltName`, such as `DNS:localhost,IP:127.0.0.1`. */
  certificate(
    name: string,
    authority: Certificate,
    subjectAltName: string,
    days = 2,
    {
      extension = "",
      rsaBits,
      digest = "sha256",
    }: { extension?: string; rsaBits?: number; digest?: string } = {},
  ): Certificate {
    const files = this.#files(name);
    const request = join(this.folder, `${name}.csr`);
    const extensions = join(this.folder, `${name}.ext`);
    writeFileSync(extensions, `subjectAltName=${subjectAltName}\nbasicConstraints=CA:FALSE\n${extension}\n`);
    this.#openssl([
      "req",
      "-newkey",
      ...(rsaBits === undefined ? ["ec", "-pkeyopt", "ec_paramgen_curve:prime256v1"] : [`rsa:${rsaBits}`]),
      "-nodes",
      "-keyout",
      files.keyFile,
      "-out",
      request,
      "-subj",
      `/CN=${name}`,
    ]);
    this.#openssl([
      "x509",
      "-req",
      `-${digest}`,
      "-in",
      request,
      "-CA",
      authority.certFile,
      "-CAkey",
      authority.keyFile,
      "-set_serial",
      String(++this.#serial),
      "-days",
      String(days),
      "-extfile",
      extensions,
      "-out",
      files.certFile,
    ]);
    return read(files);
  }

  /** The key of a certificate, encrypted. */
  encrypt(certificate: Certificate, passphrase: string): Certificate {
    const keyFile = `${certificate.keyFile}.encrypted`;
    this.#openssl([
      "pkcs8",
      "-topk8",
      "-in",
      certificate.keyFile,
      "-out",
      keyFile,
      "-v2",
      "aes-128-cbc",
      "-passout",
      `pass:${passphrase}`,
    ]);
    return read({ certFile: certificate.certFile, keyFile });
  }

  /** Writes a file into the folder. */
  file(name: string, content: string): string {
    const path = join(this.folder, name);
    writeFileSync(path, content);
    return path;
  }

  remove(): void {
    rmSync(this.folder, { recursive: true, force: true });
  }

  #files(name: string) {
    return { certFile: join(this.folder, `${name}.pem`), keyFile: join(this.folder, `${name}.key`) };
  }

  #openssl(args: readonly string[]): void {
    const { status, stderr, error } = spawnSync("openssl", args, { encoding: "utf8" });
    if (status !== 0) throw new Error(`These tests need openssl. It says: ${error?.message ?? stderr}`);
    if (args.join(" ").includes("-days 0 ")) waitForExpiry();
  }
}

function read(files: { readonly certFile: string; readonly keyFile: string }): Certificate {
  return { ...files, cert: readFileSync(files.certFile, "utf8"), key: readFileSync(files.keyFile, "utf8") };
}
