// Most tests are about what a bridge does once it runs. They export OTP's functions, open pids and use short
// cookies, so they start their bridges here. A test of the risks themselves uses the real `startBridge`.
import { type Bridge, type BridgeOptions, startBridge } from "@isthmus/bridge";
import { ALREADY_CHECKED } from "@isthmus/bridge/internal";
import { startTestClusters, type TestClusters, type TestClustersOptions } from "@isthmus/bridge/testing";
import { silentLogger } from "@isthmus/wire/internal";

type Options = Partial<Pick<BridgeOptions, "policy">> & { readonly clusters?: object | undefined };

/** Lets an `allow` rule without `from` mean every cluster, however many there are. */
function fromEveryCluster<Given extends Options>(options: Given, clusters = options.clusters): Given {
  const from = Object.keys(clusters ?? {});
  if (from.length < 3 || options.policy === undefined) return options;
  const policy = options.policy.map((rule) =>
    rule.action === "allow" && !rule.from ? { ...rule, from } : rule,
  );
  return { ...options, policy };
}

/** Options with which a bridge refuses no risk. */
export function unchecked<Given extends Options>(options: Given, clusters = options.clusters): Given {
  return { ...fromEveryCluster(options, clusters), [ALREADY_CHECKED]: true };
}

function uncheckReloads(bridge: Bridge, started: Options): void {
  const reload = bridge.reload.bind(bridge);
  bridge.reload = (options, ms) => reload(unchecked(options, options.clusters ?? started.clusters), ms);
}

/** Starts a bridge that refuses no risk, neither now nor in a reload. */
export async function startRiskyBridge(options: BridgeOptions): Promise<Bridge> {
  const bridge = await startBridge(unchecked({ logger: silentLogger, ...options }));
  uncheckReloads(bridge, options);
  return bridge;
}

/** The same for clusters in memory. */
export async function startRiskyClusters(options: TestClustersOptions): Promise<TestClusters> {
  const clusters = await startTestClusters(unchecked(options));
  uncheckReloads(clusters.bridge, options);
  return clusters;
}
