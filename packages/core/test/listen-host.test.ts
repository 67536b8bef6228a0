import { connect } from "node:net";
import { expect, it } from "vitest";
import { canListenOn } from "../../../test/support/addresses.ts";
import { startNode } from "../src/index.ts";

const accepts = (host: string, port: number): Promise<boolean> =>
  new Promise((resolve) => {
    const socket = connect(port, host, () => resolve(Boolean(socket.destroy())));
    socket.on("error", () => resolve(false));
  });

it.runIf(await canListenOn("127.0.0.2")).each([
  ["js@127.0.0.1", {}, false],
  ["js@127.0.0.1", { host: "0.0.0.0" }, true],
  ["js@10.0.0.5", {}, true],
  ["js@laptop", {}, true],
])("%s with listen %j answers on another address: %s", async (name, listen, isOpen) => {
  await using node = await startNode({ name, cookie: "cookie", epmd: false, listen });
  expect(await accepts("127.0.0.1", node.port!)).toBe(true);
  expect(await accepts("127.0.0.2", node.port!)).toBe(isOpen);
});
