import { accessSync, constants, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { homedir, tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { freePort } from "./epmd.ts";
import { OwnedProcess } from "./owned-process.ts";
import type { SiteCertificate } from "./trunk-certificates.ts";

/**
 * A service instance in the format of Consul's agent API: `{ ID, Name, Address, Port, Tags, Meta, Check }`.
 */
export type ServiceEntry = Readonly<Record<string, unknown>> & { readonly Name: string };

/**
 * A real Consul server and agent in one, on loopback, that refuses clients without a token. It keeps nothing
 * on disk.
 */
export interface Consul {
  readonly url: string;
  /** If Consul was started with `tls`, a second URL, which requires a client certificate of the same CA. */
  readonly httpsUrl: string;
  /** A token with all permissions. */
  readonly token: string;
  readonly output: string;
  /**
   * A request with the token; `path` starts after `/v1`.
   * @returns the JSON.
   * @throws for a status other than 2xx
   */
  request(method: "GET" | "PUT" | "DELETE", path: string, body?: unknown): Promise<unknown>;
  register(entry: ServiceEntry): Promise<void>;
  deregister(id: string): Promise<void>;
  /** @returns a token with these rules, such as `service_prefix "" { policy = "read" }` */
  tokenWith(rules: string): Promise<string>;
  /** Joins this datacenter with another one. */
  join(other: Consul): Promise<void>;
  /** Stops Consul. `start` will reuse the same ports. Safe to call twice. */
  stop(): Promise<void>;
  /** Starts Consul again, with the same token and no data. */
  start(): Promise<void>;
}

const ROOT_TOKEN = "0b7e1c2a-5c1b-4f3e-9a55-2f6a1de0c001";

/** Starts Consul and waits until it is the leader. @throws if it is not installed or does not start */
export async function startConsul({
  datacenter = "dc1",
  tls,
}: {
  readonly datacenter?: string;
  readonly tls?: SiteCertificate;
} = {}): Promise<Consul> {
  const program = requireConsul();
  const [http, server, lan, wan] = await Promise.all([freePort(), freePort(), freePort(), freePort()]);
  const https = tls === undefined ? -1 : await freePort();
  const consul = new RunningConsul(program, datacenter, { http, https, server, lan, wan }, tls);
  await consul.start();
  return consul;
}

function requireConsul(): string {
  const folder = process.env["ISTHMUS_CONSUL"] || join(homedir(), ".cache/isthmus/services/consul");
  const program = join(folder, "usr/bin/consul");
  try {
    accessSync(program, constants.X_OK);
    return program;
  } catch {
    throw new Error(
      `There is no Consul in ${folder}. Install it there, or set ISTHMUS_CONSUL to its folder.`,
    );
  }
}

interface Ports {
  readonly http: number;
  readonly https: number;
  readonly server: number;
  readonly lan: number;
  readonly wan: number;
}

class RunningConsul implements Consul {
  readonly url: string;
  readonly httpsUrl: string;
  readonly token = ROOT_TOKEN;
  readonly ports: Ports;
  readonly #program: string;
  readonly #datacenter: string;
  readonly #tls: SiteCertificate | undefined;
  #child: OwnedProcess | undefined;

  constructor(program: string, datacenter: string, ports: Ports, tls: SiteCertificate | undefined) {
    this.url = `http://127.0.0.1:${ports.http}`;
    this.httpsUrl = `https://127.0.0.1:${ports.https}`;
    this.#tls = tls;
    this.ports = ports;
    this.#program = program;
    this.#datacenter = datacenter;
  }

  get output(): string {
    return this.#child?.output ?? "";
  }

  async start(): Promise<void> {
    // Retry, because an outgoing connection may be using one of the ports for a moment.
    for (const end = Date.now() + 30_000; ; await sleep(200)) {
      const child = await this.#launch();
      if (await this.#ready(child)) return;
      await child.kill();
      if (Date.now() > end)
        throw new Error(`Consul did not start at ${this.url}. It printed:\n${child.output}`);
    }
  }

  async stop(): Promise<void> {
    await this.#child?.kill();
  }

  async request(method: "GET" | "PUT" | "DELETE", path: string, body?: unknown): Promise<unknown> {
    const answer = await fetch(`${this.url}/v1${path}`, {
      method,
      headers: { "x-consul-token": this.token },
      ...(body === undefined ? {} : { body: JSON.stringify(body) }),
    });
    const text = await answer.text();
    if (!answer.ok) throw new Error(`Consul answered ${path} with ${answer.status}: ${text}`);
    return text === "" ? undefined : JSON.parse(text);
  }

  async register(entry: ServiceEntry): Promise<void> {
    await this.request("PUT", "/agent/service/register", entry);
  }

  async deregister(id: string): Promise<void> {
    await this.request("PUT", `/agent/service/deregister/${id}`);
  }

  async tokenWith(rules: string): Promise<string> {
    const name = `policy-${Math.random().toString(36).slice(2)}`;
    const policy = (await this.request("PUT", "/acl/policy", { Name: name, Rules: rules })) as { ID: string };
    const token = await this.request("PUT", "/acl/token", { Policies: [{ ID: policy.ID }] });
    return (token as { SecretID: string }).SecretID;
  }

  async join(other: Consul): Promise<void> {
    const { wan } = (other as RunningConsul).ports;
    await this.request("PUT", `/agent/join/127.0.0.1:${wan}?wan=true`);
  }

  async #launch(): Promise<OwnedProcess> {
    const folder = mkdtempSync(join(tmpdir(), "isthmus-consul-"));
    const file = join(folder, "consul.json");
    for (const [name, pem] of Object.entries(this.#tls ?? {})) writeFileSync(join(folder, name), pem);
    writeFileSync(file, JSON.stringify(this.#configuration(folder)));
    const args = ["agent", "-dev", `-config-file=${file}`, "-log-level=warn"];
    const child = await OwnedProcess.start(`consul ${this.#datacenter}`, this.#program, args, {});
    void child.exited.then(() => rmSync(folder, { recursive: true, force: true }));
    this.#child = child;
    return child;
  }

  #configuration(folder: string): object {
    const { http, https, server, lan, wan } = this.ports;
    return {
      datacenter: this.#datacenter,
      node_name: `agent-${this.#datacenter}`,
      bind_addr: "127.0.0.1",
      client_addr: "127.0.0.1",
      disable_update_check: true,
      ports: { http, https, server, serf_lan: lan, serf_wan: wan, dns: -1, grpc: -1 },
      acl: { enabled: true, default_policy: "deny", tokens: { master: this.token, agent: this.token } },
      ...(this.#tls && {
        verify_incoming_https: true,
        ca_file: join(folder, "ca"),
        cert_file: join(folder, "cert"),
        key_file: join(folder, "key"),
      }),
    };
  }

  async #ready(child: OwnedProcess): Promise<boolean> {
    for (const end = Date.now() + 30_000; child.running && Date.now() < end; await sleep(20)) {
      // A new leader may not accept the token yet.
      const known = await this.request("GET", "/catalog/nodes").catch(() => undefined);
      if (Array.isArray(known) && known.length > 0) return true;
    }
    return false;
  }
}
