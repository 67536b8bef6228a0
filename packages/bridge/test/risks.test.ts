// A program gets the same checks as a file. packages/isthmus/test/config/risks.test.ts has each kind of risk.
import { webSocket } from "@isthmus/trunk";
import { silentLogger } from "@isthmus/wire/internal";
import { expect, it, onTestFinished, vi } from "vitest";
import { type BridgeOptions, startBridge } from "../src/index.ts";

const own = (id: string) => ({
  node: `${id}@127.0.0.1`,
  cookie: `the-cookie-of-${id}`,
  epmd: false as const,
});
const clusters = { shop: own("shop"), billing: own("billing") };
const SAFE = { from: "shop", to: "billing", function: "Api.ping/0", nodes: ["billing*"] };
const RISKY = { ...SAFE, function: "GenServer.call/2" };
const start = (options: Partial<BridgeOptions>) =>
  startBridge({ clusters, routes: [], logger: silentLogger, ...options });

it("a risk refuses a start and a reload, unless its own entry accepts it", async () => {
  const accepted = { acceptWarnings: ["otp_function"] };
  const how = /GenServer\.call.*add acceptWarnings: \["otp_function"\] to routes\[1\]\.$/;
  await expect(start({ routes: [{ ...SAFE, ...accepted }, RISKY] })).rejects.toThrow(how);

  await using bridge = await start({ routes: [SAFE] });
  await expect(bridge.reload({ routes: [SAFE, RISKY] })).rejects.toThrow(how);
  expect(JSON.stringify(bridge.status())).not.toContain("GenServer");
  await bridge.reload({ routes: [SAFE, { ...RISKY, ...accepted }] });
  expect(JSON.stringify(bridge.status())).toContain("GenServer");
});

const south = (site: object, trunk = {}) => ({
  clusters: { shop: own("shop"), billing: { site: "south" } },
  trunk: { site: "north", sites: { south: { secret: "4f1c9be27a6d40c38e55d1b7", ...site } }, ...trunk },
});

it.each([
  ["unencrypted", south({}, { listen: { port: 0 } })],
  ["unencrypted", south({ open: [webSocket({ url: "ws://south.invalid/trunk", proxy: false })] })],
  ["misread", south({ secret: "/run/secrets/of-south" }, { listen: { host: "127.0.0.1", port: 0 } })],
  [
    "short_cookie",
    { clusters: { ...clusters, shop: { ...own("shop"), node: "a@10.0.0.5", cookie: "abc" } } },
  ],
])("%s is refused", async (name, options) => {
  await expect(start(options)).rejects.toMatchObject({ context: { problems: [{ name }] } });
});

it("without a logger, a warning goes to standard error", async () => {
  const printed = vi.spyOn(process.stderr, "write").mockReturnValue(true);
  const logged = vi.spyOn(console, "error").mockReturnValue();
  onTestFinished(() => void vi.restoreAllMocks());
  await using _bridge = await startBridge({
    clusters: { ...clusters, shop: { ...own("shop"), cookie: "abc" } },
    routes: [],
  });
  expect([printed, logged].flatMap(({ mock }) => mock.calls).join()).toContain("short_cookie");
});
