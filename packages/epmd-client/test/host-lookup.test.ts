import type { LookupAddress, LookupOptions } from "node:dns";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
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

/** A machine whose own lookup answers when the test says so. */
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

  /** Lets the oldest lookup of the system end. */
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
    // a slow name server answers when its callers have given up, and the next one needs the answer
    expect(await machine.find("old-2.shop", {})).toBe("10.0.0.1");
    expect(machine.asked).toHaveLength(2);
  });
});
