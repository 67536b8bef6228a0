import { expect, it } from "vitest";
import { TrunkAcceptor } from "../src/acceptor.ts";
import { Cable } from "./cable.ts";
import { Notebook, SECRET, TwoSites } from "./two-sites.ts";

/** Connects two sites, and then lets nothing more pass on that connection. */
async function forgotten() {
  const sites = new TwoSites();
  await sites.settle();
  const first = sites.cable!;
  sites.cable = undefined;
  sites.north.write("request");
  sites.south.write("answer");
  return { sites, first };
}

it("keeps an idle connection that answers", async () => {
  const sites = new TwoSites();
  await sites.settle();
  const { cable } = sites;
  await sites.pass(30_000, 250);
  expect(sites.cable).toBe(cable);
});

it("replaces a dead connection after five seconds, and loses nothing", async () => {
  const { sites, first } = await forgotten();
  await sites.pass(4900);
  expect(sites.cable).toBeUndefined();
  await sites.pass(700);
  expect(sites.north.lines).toEqual(["up", "suspended TRUNK_SILENT", "resumed", "data answer"]);
  expect([sites.south.text, first.dialing.closed]).toEqual(["request", true]);
  await sites.pass(20_000, 250);
  expect(sites.dialed.status()).toMatchObject({ resumptions: 1, losses: 0 });
});

it("keeps trying during an outage", async () => {
  const { sites } = await forgotten();
  sites.reachable = false;
  await sites.pass(20_000, 250);
  expect(sites.north.lines).toEqual(["up"]);
  sites.reachable = true;
  await sites.pass(2100);
  expect(sites.south.text).toBe("request");
});

it("keeps a connection on which a message is arriving slowly", async () => {
  const { sites, first } = await forgotten();
  Object.defineProperty(first.dialing, "bytesRead", { get: () => sites.clock.now() });
  await sites.pass(20_000, 250);
  expect(sites.cable).toBeUndefined();
});

it("dials only once if the first connection ends during the second one's handshake", async () => {
  const { sites, first } = await forgotten();
  sites.clock.advance(5500);
  await sites.turn();
  const second = sites.cable;
  first.cut();
  await sites.pass(3000);
  expect(sites.cable).toBe(second);
  expect([sites.south.text, sites.north.text]).toEqual(["request", "answer"]);
});

it.each(["", "another bridge"])(
  "keeps the first connection if the second reaches a site with the metadata %j",
  async (metadata) => {
    const { sites, first } = await forgotten();
    const [other, notes] = [new TrunkAcceptor({ site: "south", clock: sites.clock }), new Notebook()];
    let proofs = 0;
    const admit = (): void => void proofs++;
    other.accept({
      peer: "north",
      secret: SECRET,
      metadata: Buffer.from(metadata),
      admit,
      onSession: notes.onSession,
    });
    sites.acceptor.take = (wire) => other.take(wire);
    await sites.pass(6000);
    expect(sites.cable).toBeInstanceOf(Cable);
    expect([notes.lines, proofs]).toEqual([[], metadata === "" ? 1 : 0]);
    sites.cable = first;
    await sites.settle();
    expect(sites.north.lines).toEqual(["up", "data answer"]);
  },
);
