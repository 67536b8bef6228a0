import { createSocket } from "node:dgram";
import { type LookupAddress, type LookupOptions, promises } from "node:dns";
import { once } from "node:events";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { hostname, tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { afterAll, beforeAll, describe, expect, it, onTestFinished, vi } from "vitest";
import { addressesTo, answerTo, NameServer } from "../../strategies/test/dns/name-server.ts";
import { type HostSources, hostLookup } from "../src/host-lookup.ts";
import { freePort } from "./support/tcp.ts";

const folder = mkdtempSync(join(tmpdir(), "lookup-"));
const hostsFile = join(folder, "hosts");
const resolvConf = join(folder, "resolv.conf");
let server: NameServer;

beforeAll(async () => {
  writeFileSync(
    hostsFile,
    "127.0.0.1 localhost\n# 10.0.0.8 old.shop\n10.0.0.9\tGood.shop good # the new one\r\n",
  );
  writeFileSync(resolvConf, "search svc.test\noptions ndots:2\n");
  server = await NameServer.start((query) => {
    if (query.name === "app.shop.svc.test" && query.type === "A") return [addressesTo(query, ["10.0.0.7"])];
    if (query.name === "six.svc.test" && query.type === "AAAA") return [addressesTo(query, ["fd00::6"])];
    return [answerTo(query, { flags: 3 })]; // NXDOMAIN
  });
});
afterAll(() => {
  server.stop();
  rmSync(folder, { recursive: true });
});

/** A fake machine whose system resolver answers only when the test tells it to. */
class Machine {
  readonly asked: string[] = [];
  readonly #waiting: ((error?: Error) => void)[] = [];
  readonly #lookup: ReturnType<typeof hostLookup>;

  constructor(port = server.address.port, more: Partial<HostSources> = {}) {
    const system: HostSources["system"] = (host) => {
      this.asked.push(host);
      return new Promise((resolve, reject) => {
        this.#waiting.push((error) =>
          error === undefined ? resolve([{ address: "10.0.0.1", family: 4 }]) : reject(error),
        );
      });
    };
    this.#lookup = hostLookup({ hostsFile, resolvConf, servers: [`127.0.0.1:${port}`], system, ...more });
  }

  find(host: string, options: LookupOptions = { all: true }): Promise<string | LookupAddress[]> {
    return new Promise((resolve, reject) => {
      this.#lookup(host, options, (error, found) => (error === null ? resolve(found) : reject(error)));
    });
  }

  /** Completes the oldest pending call to the system resolver. */
  answer(error?: Error): void {
    this.#waiting.shift()?.(error);
  }
}

describe.runIf(process.platform === "linux")("a lookup of a host name", () => {
  it("needs no thread for names in the hosts file and in DNS", async () => {
    const machine = new Machine();
    expect(await machine.find("good.SHOP")).toEqual([{ address: "10.0.0.9", family: 4 }]);
    expect(await machine.find("good", {})).toBe("10.0.0.9");
    expect(await machine.find("app.shop")).toEqual([{ address: "10.0.0.7", family: 4 }]);
    expect(await machine.find("six", { family: 6 })).toBe("fd00::6");
    await expect(machine.find("six", { family: 4 })).rejects.toMatchObject({ code: "ENOTFOUND" });
    expect(machine.asked).toEqual([]);
  });

  it("asks the system for what DNS does not have, once for each name, and for several names at once", async () => {
    const machine = new Machine();
    const found = ["printer.local", "printer.local", "old.shop"].map((host) => machine.find(host, {}));
    await expect.poll(() => machine.asked.toSorted()).toEqual(["old.shop", "printer.local"]);
    machine.answer();
    machine.answer();
    expect(await Promise.all(found)).toEqual(["10.0.0.1", "10.0.0.1", "10.0.0.1"]);
  });

  it("takes no thread for a name without an answer, if the system has no other sources", async () => {
    const nsswitchConf = join(folder, "nsswitch.conf");
    writeFileSync(nsswitchConf, "passwd: ldap\nhosts: files [NOTFOUND=continue] dns # mdns\n");
    const machine = new Machine(await freePort(), { nsswitchConf });
    await expect(machine.find("old.shop")).rejects.toMatchObject({ code: "HOST_LOOKUP_FAILED" });
    expect(machine.asked).toEqual([]);
    writeFileSync(nsswitchConf, "hosts: files mdns4_minimal dns\n");
    const found = machine.find("printer.local", {});
    await expect.poll(() => machine.asked).toEqual(["printer.local"]);
    machine.answer();
    expect(await found).toBe("10.0.0.1");
  });

  it("asks the system for one name at a time while the name servers are silent, and says so", async () => {
    const machine = new Machine(await freePort());
    const first = machine.find("old-1.shop");
    first.catch(() => undefined);
    await expect.poll(() => machine.asked).toEqual(["old-1.shop"]);
    const second = machine.find("old-2.shop", {});
    expect(await machine.find("good.shop", {})).toBe("10.0.0.9");
    expect(machine.asked).toEqual(["old-1.shop"]);
    machine.answer(Object.assign(new Error("getaddrinfo EAI_AGAIN"), { code: "EAI_AGAIN" }));
    await expect(first).rejects.toMatchObject({
      code: "HOST_LOOKUP_FAILED",
      message: expect.stringContaining("has answered for the host old-1.shop."),
    });
    await expect.poll(() => machine.asked).toEqual(["old-1.shop", "old-2.shop"]);
    machine.answer();
    expect(await second).toBe("10.0.0.1");
  });
});

describe.runIf(process.platform === "linux")("a lookup on a difficult network", () => {
  const file = (name: string, text: string): string => {
    writeFileSync(join(folder, name), text);
    return join(folder, name);
  };
  const plain = () => ({
    resolvConf: file("two.conf", "search one.test two.test\n"),
    nsswitchConf: file("plain.conf", "hosts: files mdns4_minimal [NOTFOUND=return] dns myhostname\n"),
  });
  /** A name server that knows db.two.test. `delayOf` returns undefined to drop a query. */
  async function serve(delayOf: (query: { name: string; type: string }) => number | undefined) {
    const asked: string[] = [];
    const udp = createSocket("udp4");
    let isOpen = true;
    udp.on("message", async (bytes, from) => {
      const labels = [];
      let at = 12;
      for (; bytes[at] !== 0; at += bytes[at]! + 1)
        labels.push(bytes.toString("latin1", at + 1, at + 1 + bytes[at]!));
      const query = {
        name: labels.join(".").toLowerCase(),
        type: bytes.readUInt16BE(at + 1) === 1 ? "A" : "AAAA",
      };
      asked.push(`${query.type} ${query.name}`);
      const ms = delayOf(query);
      if (ms === undefined) return;
      await sleep(ms);
      const exists = query.name === "db.two.test";
      const record =
        exists && query.type === "A" ? [0xc0, 12, 0, 1, 0, 1, 0, 0, 0, 1, 0, 4, 10, 0, 0, 2] : [];
      const header = [0x81, exists ? 0x80 : 0x83, 0, 1, 0, record.length > 0 ? 1 : 0, 0, 0, 0, 0];
      const answer = [...bytes.subarray(0, 2), ...header, ...bytes.subarray(12, at + 5), ...record];
      if (isOpen) udp.send(Buffer.from(answer), from.port, "127.0.0.1");
    });
    await once(udp.bind(0, "127.0.0.1"), "listening");
    onTestFinished(() => {
      isOpen = false;
      udp.close();
    });
    return { port: udp.address().port, asked };
  }

  it("continues through the search list when AAAA queries are dropped", { tags: ["long"] }, async () => {
    const { port } = await serve(({ type }) => (type === "A" ? 0 : undefined));
    const machine = new Machine(port, plain());
    const missing = expect(machine.find("gone")).rejects.toMatchObject({ code: "ENOTFOUND" });
    expect(await machine.find("db", {})).toBe("10.0.0.2");
    await missing;
    expect(machine.asked).toEqual([]);
  });

  it("accepts slow answers for a whole search list, and remembers them for the next connection", {
    tags: ["long"],
  }, async () => {
    const { port, asked } = await serve(() => 2400);
    const machine = new Machine(port, plain());
    expect(await machine.find("db", {})).toBe("10.0.0.2");
    asked.length = 0;
    expect(await machine.find("db", {})).toBe("10.0.0.2");
    expect(asked).toEqual([]);
  });

  it("asks the next server when the first is dead", { tags: ["long"] }, async () => {
    const servers = [await serve(() => undefined), await serve(() => 0)].map(
      ({ port }) => `127.0.0.1:${port}`,
    );
    expect(await new Machine(0, { ...plain(), servers }).find("db", {})).toBe("10.0.0.2");
  });

  it("says that the lookup failed when the only server is down", async () => {
    const udp = createSocket("udp4");
    await once(udp.bind(0, "127.0.0.1"), "listening");
    const { port } = udp.address();
    udp.close();
    await expect(new Machine(port, plain()).find("db")).rejects.toMatchObject({ code: "HOST_LOOKUP_FAILED" });
  });

  it("asks for the plain name first with Docker's ndots:0", async () => {
    const { port, asked } = await serve(() => 0);
    const resolvConf = file("docker.conf", "search two.test\noptions ndots:0\n");
    await new Machine(port, { ...plain(), resolvConf }).find("db", {});
    expect(asked[0]).toBe("A db");
  });

  it("follows LOCALDOMAIN, RES_OPTIONS and the order in nsswitch.conf", async () => {
    const { port, asked } = await serve(() => 0);
    vi.stubEnv("LOCALDOMAIN", "two.test");
    vi.stubEnv("RES_OPTIONS", "no-aaaa");
    onTestFinished(() => void vi.unstubAllEnvs());
    const hostsFile = file("db.hosts", "10.0.0.3 db\n");
    const find = (order: string) =>
      new Machine(port, { hostsFile, nsswitchConf: file("order.conf", `hosts: ${order}\n`) }).find("db", {});
    expect(await find("files dns")).toBe("10.0.0.3");
    expect(await find("dns files")).toBe("10.0.0.2");
    expect(new Set(asked)).toEqual(new Set(["A db.two.test"]));
  });

  it("resolves the machine's own name to loopback when no source knows it", async () => {
    const { port } = await serve(() => 0);
    for (const at of [port, await freePort()])
      expect(await new Machine(at, plain()).find(hostname(), {})).toBe("127.0.0.1");
  });

  it("is not held up by six dead names, and cancels their queries when the callers leave", async () => {
    const { port } = await serve(({ name }) => (name.startsWith("dead") ? undefined : 0));
    const machine = new Machine(port, plain());
    const cancel = vi.spyOn(promises.Resolver.prototype, "cancel");
    onTestFinished(() => cancel.mockRestore());
    const leave = new AbortController();
    const dead = [1, 2, 3, 4, 5, 6].map((n) =>
      machine.find(`dead${n}`, { signal: leave.signal } as LookupOptions),
    );
    expect(await Promise.race([machine.find("db", {}), ...dead])).toBe("10.0.0.2");
    cancel.mockClear();
    leave.abort();
    await Promise.allSettled(dead);
    expect(cancel).toHaveBeenCalledTimes(6);
    expect(machine.asked).toEqual([]);
  });
});
