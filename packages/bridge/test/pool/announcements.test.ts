import { startPg } from "@isthmus/core";
import { atom, tuple } from "@isthmus/etf";
import { expect, it } from "vitest";
import { pgNode } from "../../../core/test/pg/pg-node.ts";
import { Network } from "../../../core/test/process/network.ts";
import { stillTrue } from "../../src/pool/announcements.ts";
import { Publisher } from "../../src/pool/publisher.ts";
import { offer } from "../../src/pool/services.ts";

const group = (...names: string[]) => tuple(...["isthmus", ...names].map((name) => atom(name)));
const strict = group("strict");
const literal = group("literal", "api");
const relayed = group("relayed", "api", "charge");

it.each([
  [
    "what has not changed stays",
    [relayed, strict, literal],
    [relayed, strict, literal],
    [relayed, strict, literal],
  ],
  [
    "a function that moves to another site suspends strict",
    [strict, literal],
    [relayed, strict, literal],
    [literal],
  ],
  ["strict goes before its exceptions", [relayed, strict], [], [relayed]],
  ["a module is not literal before its names are listed", [strict], [strict, literal], [strict]],
  ["a module stops being literal before its pattern is listed", [strict, literal], [strict], [strict]],
])("while a list changes, %s", (_, before, next, kept) => {
  expect(stillTrue(before, next)).toEqual(kept);
});

it.each([50, 5000])("a withdrawal does not wait behind the changes to %i offers", async (count) => {
  const network = new Network();
  const { clock } = network;
  const shop = startPg(pgNode(network.node("shop@h", 100)), { scope: "isthmus", clock });
  const own = network.node("bridge@h", 200);
  network.connect("bridge@h", "shop@h");

  const node = { ...pgNode(own), creation: 200, spawn: (options) => own.table.spawn(options) };
  const listed = { name: atom("shop@h"), kind: "otp", comparisons: { others: () => [] } };
  const publisher = new Publisher(node, "default", new Map([[listed.name, listed]]), clock);
  const publish = (offers) => publisher.publish(offers, { score: 0, isReady: true }, [strict]);
  publish([]);
  await network.settle();
  expect(shop.members(strict)).toHaveLength(1);

  publish(Array.from({ length: count }, (_, i) => offer(atom(`name${i}`), { cost: 0, isPublic: true })));
  publisher.retract([]);
  // The clock stands still, so whatever waits for a pause does not arrive.
  await network.settle();
  expect(shop.members(strict)).toEqual([]);
});
