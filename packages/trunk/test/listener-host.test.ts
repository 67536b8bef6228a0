import { expect, it } from "vitest";
import { canListenOn } from "../../../test/support/addresses.ts";
import { startWebSocketListener, TrunkAcceptor } from "../src/index.ts";

it.runIf(await canListenOn("127.0.0.2")).each([
  [{}, false],
  [{ host: "0.0.0.0" }, true],
])("a listener without TLS and with %j answers on another address: %s", async (options, isOpen) => {
  const acceptor = new TrunkAcceptor({ site: "south" });
  await using listener = await startWebSocketListener({ acceptor, ...options });
  const answers = (host: string): Promise<boolean> =>
    fetch(`http://${host}:${listener.port}/trunk/health`).then(
      ({ ok }) => ok,
      () => false,
    );
  expect([await answers("127.0.0.1"), await answers("127.0.0.2")]).toEqual([true, isOpen]);
});
