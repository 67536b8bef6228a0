import { kubernetes } from "@isthmus/strategies/kubernetes";
import { afterEach, expect, it, vi } from "vitest";
import { jsonService } from "../support/json-service.ts";
import { runStrategy } from "../support/run-strategy.ts";

afterEach(() => vi.unstubAllEnvs());

/** A dual-stack service with `publishNotReadyAddresses`, whose second pod is being deleted. */
async function find(self: string, options: object) {
  const slice = (name: string, prefix: string) => ({
    metadata: { name, namespace: "shop" },
    endpoints: [1, 2].map((n) => ({
      addresses: [`${prefix}${n}`],
      conditions: { ready: true, serving: true, terminating: n === 2 },
      targetRef: { name: `shop-${n}` },
    })),
  });
  const { url } = await jsonService(() => ({ items: [slice("a", "10.0.0."), slice("b", "fd00::")] }));
  const given = { master: url, namespace: "shop", selector: "a=b", nodeBasename: "shop", watch: false };
  return runStrategy(kubernetes({ ...given, ...options }), { self });
}

it.each([
  ["me@10.0.0.9", "fd01::1", {}, ["shop@10.0.0.1"]],
  ["me@fd00::9", "10.96.0.1", {}, ["shop@fd00::1"]],
  ["me@bridge-0.bridge", "fd01::1", {}, ["shop@fd00::1"]],
  ["me@127.0.0.1", "fd01::1", {}, ["shop@fd00::1"]],
  ["me@233.252.0.1", "fd01::1", {}, ["shop@fd00::1"]],
  ["me@bridge-0.bridge", "", {}, ["shop@10.0.0.1"]],
  ["me@fd00::9", "fd01::1", { ipFamily: "ipv4" }, ["shop@10.0.0.1"]],
  ["me@10.0.0.9", "", { condition: "serving" }, ["shop@10.0.0.1", "shop@10.0.0.2"]],
])("%s with the API service at %j and %j finds %j", async (self, apiHost, options, nodes) => {
  vi.stubEnv("KUBERNETES_SERVICE_HOST", apiHost);
  await expect.poll((await find(self, options)).nodes).toEqual(nodes);
});
