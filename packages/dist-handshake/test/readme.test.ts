import { readFileSync } from "node:fs";
import * as net from "node:net";
import * as handshake from "@isthmus/dist-handshake";
import { describe, expect, it, onTestFinished } from "vitest";

const readme = readFileSync(new URL("../README.md", import.meta.url), "utf8");
const modules: Readonly<Record<string, object>> = { "node:net": net, "@isthmus/dist-handshake": handshake };

const source = /```js\n(.*?)```/s.exec(readme)![1]!;
const body = source.replace(/import (\{.*\}) from (".*");/g, "const $1 = modules[$2];");

describe("the README", () => {
  it("has an example that runs", async () => {
    expect(source.split("\n").length).toBeLessThanOrEqual(15);
    expect(body).not.toContain("import");
    const said = await new Promise((resolve, reject) => {
      process.once("unhandledRejection", reject);
      new Function("modules", "console", body)(modules, { log: resolve });
    });
    expect(said).toBe("connected to b@localhost, hidden: true");
  });

  it("has a server that reports a refused handshake, and keeps running", async () => {
    const [connected, errors]: [string[], string[]] = [[], []];
    const printer = {
      log: (line: string) => connected.push(line),
      error: (line: string) => errors.push(line),
    };
    const listening = `${body.replace("server.close();", "")}\nreturn server;`;
    const server: net.Server = new Function("modules", "console", listening)(modules, printer);
    onTestFinished(() => void server.close());
    await expect.poll(() => connected).toHaveLength(1);

    const greet = async (cookie: string): Promise<unknown> => {
      const socket = net.connect((server.address() as net.AddressInfo).port, "127.0.0.1");
      const cookies = [handshake.Cookie.of(cookie)];
      const local = { name: "c@localhost", creation: 1, flags: handshake.HIDDEN_PASS_THROUGH, cookies };
      return handshake.runInitiator(socket, { local, peer: "b@localhost" }).finally(() => socket.destroy());
    };
    await expect(greet("wrong")).rejects.toThrow();
    await expect.poll(() => errors).toEqual([expect.stringContaining("cookie")]);
    await greet("monster");
  });

  it("names only functions that exist", () => {
    const calls = [...readme.matchAll(/`(?:new )?([A-Za-z]+)(?:\.[a-z]+)?\(/g)].map(([, name]) => name!);
    const ours = calls.filter((name) => !["decide", "start", "receive", "closed", "resume"].includes(name));
    expect(ours.length).toBeGreaterThan(8);
    for (const name of ours) expect(handshake).toHaveProperty(name);
  });
});
