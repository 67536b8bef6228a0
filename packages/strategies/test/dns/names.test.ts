import { isDomainName, readSearchList, searchNames } from "@isthmus/epmd-client/internal";
import { expect, it } from "vitest";
import { parseServerAddress } from "../../src/dns/server-address.ts";
import { canonicalAddress } from "../../src/node-names.ts";

it.each([
  ["shop", 1, ["shop.a.test", "shop.b.test", "shop"]],
  ["shop.", 1, ["shop"]],
  ["shop.ns", 1, ["shop.ns", "shop.ns.a.test", "shop.ns.b.test"]],
  ["shop.ns", 5, ["shop.ns.a.test", "shop.ns.b.test", "shop.ns"]],
  ["shop.ns.", 5, ["shop.ns"]],
  ["shop", 0, ["shop", "shop.a.test", "shop.b.test"]],
])("searches for %s with ndots %d as %j", (name, ndots, names) => {
  expect(searchNames(name, { search: ["a.test", "b.test."], ndots })).toEqual(names);
});

it("uses a name unchanged without a search list, and skips suffixes that make it too long", () => {
  expect(searchNames("shop", { search: [], ndots: 1 })).toEqual(["shop"]);
  const long = Array.from({ length: 6 }, () => "x".repeat(40)).join(".");
  expect(searchNames(long, { search: ["a.test", "abcdefghij.test"], ndots: 1 })).toEqual([
    long,
    `${long}.a.test`,
  ]);
});

it("recognizes domain names", () => {
  for (const name of ["a", "a.b", "a.b.", "_app._tcp.shop", "xn--mnchen-3ya.de", `${"x".repeat(63)}.de`]) {
    expect(isDomainName(name), name).toBe(true);
  }
  for (const name of [
    "",
    ".",
    "a..b",
    ".a",
    "a b",
    "a@b",
    "münchen.de",
    "a\n",
    `${"x".repeat(64)}.de`,
    "a.".repeat(130),
  ]) {
    expect(isDomainName(name), name).toBe(false);
  }
});

it("reads the search list of a pod in Kubernetes, and ignores unknown lines", () => {
  const pod = "search shop.svc.cluster.local svc.cluster.local\nnameserver 10.96.0.10\noptions ndots:5\n";
  expect(readSearchList(pod)).toEqual({ search: ["shop.svc.cluster.local", "svc.cluster.local"], ndots: 5 });
  const strange =
    "; comment\r\ndomain old.test\r\nsearch\tnew.test # all\r\noptions edns0 ndots:99 ndots:x\r\n";
  expect(readSearchList(strange)).toEqual({ search: ["new.test"], ndots: 15 });
  expect(readSearchList("search .")).toEqual({ search: [], ndots: 1 });
});

it("recognizes the addresses of name servers", () => {
  const valid = ["10.0.0.10", "10.0.0.10:5353", "fd00::10", "[fd00::10]", "[fd00::10]:5353"];
  const invalid = [
    "",
    "dns.test",
    "dns.test:53",
    "10.0.0.10:0",
    "10.0.0.10:65536",
    "10.0.0.10:",
    "[10.0.0.10]:53",
    "1.2.3",
  ];
  expect([...valid, ...invalid].filter((text) => parseServerAddress(text) !== undefined)).toEqual(valid);
});

it("writes addresses as inet:ntoa does", () => {
  const ours = [
    "2604:A880:0800:0010:0000:0000:02DD:4001",
    "1:0:0:2:0:0:0:3",
    "0:0:0:0:0:0:0:1",
    "10.0.0.1",
    "host",
  ];
  expect(ours.map(canonicalAddress)).toEqual([
    "2604:a880:800:10::2dd:4001",
    "1:0:0:2::3",
    "::1",
    "10.0.0.1",
    "host",
  ]);
});
