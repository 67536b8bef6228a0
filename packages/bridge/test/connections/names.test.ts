import { atom } from "@isthmus/etf";
import { parseNodeName } from "@isthmus/wire";
import { expect, it, vi } from "vitest";
import { endpointToDial } from "../../src/connections/known-hosts.ts";
import { mirrorName, mirrorNameProblem } from "../../src/mirror/mirror-names.ts";

it.each([
  ["{name}-{host}@10.0.0.5", "app@10.1.2.3", "app-10-1-2-3@10.0.0.5"],
  ["{name}-{host}@{host}", "app@fd00::2", "app-fd00--2@fd00::2"],
  ["{name}-{host}@bridge", "app@web-1", "app-web-1@bridge"],
  ["{name}@{host}", "app@web.example", "app@web.example"],
])("the template %s mirrors %s as %s", (as, node, name) => {
  expect(mirrorName(as, node)).toBe(name);
  expect(mirrorNameProblem(name)).toBeUndefined();
});

it("rejects a mirror name that Erlang cannot use", () => {
  expect(mirrorNameProblem("app.mirror@10.0.0.5")).toContain('does not allow "."');
  expect(mirrorNameProblem(`${"a".repeat(255)}@h`)).toContain("longer than 255");
});

it("dials a remote shell at the address of its host's nodes, and looks up no unknown host", () => {
  const seen = new Map([
    [atom("shop@web1"), { address: "10.0.0.1", isBridge: false }],
    [atom("claims@web1"), { address: "10.0.0.66", isBridge: false }],
    [atom("mirror@web2"), { address: "10.0.0.5", isBridge: true }],
  ]);
  const cluster = {
    endpointOf: () => undefined,
    dials: (node: string) => node === "shop@web1",
    connected: { seen },
  };
  const hostOf = (node: string) => endpointToDial(parseNodeName(node), cluster as never).host;
  expect(["shop@web1", "rem-1-shop@web1", "claims@web1"].map(hostOf)).toEqual([
    "web1",
    "10.0.0.1",
    "10.0.0.66",
  ]);
  for (const node of ["a@web2", "a@eb1"])
    expect(() => hostOf(node)).toThrow("no known node runs on the host");
});

it("dials no address that an untrusted cluster has chosen, and logs each refusal", () => {
  const warn = vi.fn();
  const cluster = {
    id: "partner",
    audit: { logger: { warn } },
    endpointOf: () => undefined,
    dials: (node: string) => node === "listed@10.0.0.1",
    connected: { seen: new Map([[atom("claims@10.0.0.2"), { address: "10.0.0.66", isBridge: false }]]) },
    restricted: {},
  };
  const hostOf = (node: string) => endpointToDial(parseNodeName(node), cluster as never).host;

  expect(["listed@10.0.0.1", "claims@10.0.0.2", "other@10.0.0.2"].map(hostOf)).toEqual([
    "10.0.0.1",
    "10.0.0.66",
    "10.0.0.66",
  ]);
  for (const node of ["other@10.0.0.3", "other@fd00::3"]) expect(() => hostOf(node)).toThrow("does not dial");
  expect(warn.mock.calls).toMatchObject([
    [{ cluster: "partner", node: "other@10.0.0.3" }, "node not dialed"],
    [{ cluster: "partner", node: "other@fd00::3" }, "node not dialed"],
  ]);
});
