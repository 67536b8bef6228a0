import { describe, expect, it } from "vitest";
import { FakeClock } from "../../../test/support/fake-clock.ts";
import { TrunkAcceptor } from "../src/acceptor.ts";
import { dialTrunk } from "../src/dial.ts";
import { Cable } from "./cable.ts";
import { Notebook, SECRET, TwoSites } from "./two-sites.ts";

describe("a trunk", () => {
  it("carries bytes both ways, in order, and metadata", async () => {
    const sites = new TwoSites({ metadata: Buffer.from("of north") }, { metadata: Buffer.from("of south") });
    await sites.settle();
    expect([sites.dialed.state, sites.accepted.state]).toEqual(["up", "up"]);
    for (const word of ["one ", "two ", "three"]) sites.north.write(word);
    sites.south.write("answer");
    await sites.settle();
    expect(sites.south.lines).toEqual(["up", "data one two three"]);
    expect(sites.north.lines).toEqual(["up", "data answer"]);
    expect([sites.north.metadata, sites.south.metadata]).toEqual([["of south"], ["of north"]]);
  });

  it("sends corked writes in one message", async () => {
    const sites = new TwoSites();
    await sites.settle();
    sites.north.stream!.cork();
    for (let i = 0; i < 100; i++) sites.north.write(`${i} `);
    sites.north.stream!.uncork();
    expect(sites.cable!.dialing.sent).toHaveLength(1);
  });

  it("has no session before it is up, and after it was closed", async () => {
    const sites = new TwoSites();
    expect(sites.dialed.state).toBe("down");
    await sites.settle();
    sites.north.write("x");
    await sites.settle();
    sites.dialed.close();
    expect(sites.north.stream!.destroyed).toBe(true);
    await sites.settle();
    expect(sites.north.lines).toEqual(["up", "lost TRUNK_CLOSED"]);
    expect(sites.south.lines).toEqual(["up", "data x", "lost TRUNK_CLOSED"]);
    expect(sites.south.reason?.message).toContain("The trunk to site south was closed.");
    await sites.pass(120_000, 1000);
    expect(sites.clock.pending).toBe(0);
  });

  it("resumes after the connection is cut, and loses nothing that was in flight", async () => {
    const sites = new TwoSites();
    await sites.settle();
    sites.north.write("one ");
    await sites.settle();
    sites.north.write("two ");
    sites.south.write("eins ");
    sites.cable!.cut();
    expect([sites.dialed.state, sites.accepted.state]).toEqual(["suspended", "suspended"]);
    sites.north.write("three");
    sites.south.write("zwei");
    await sites.pass(1000);
    expect(sites.south.lines).toEqual([
      "up",
      "data one ",
      "suspended TRUNK_BROKEN",
      "resumed",
      "data two three",
    ]);
    expect(sites.north.lines).toEqual(["up", "suspended TRUNK_BROKEN", "resumed", "data eins zwei"]);
    expect(sites.dialed.status()).toMatchObject({
      state: "up",
      resumptions: 1,
      losses: 0,
      wire: "dialing end",
      counters: { bytesSent: 13, bytesReceived: 9, resent: 1, repeated: 0 },
      lastReason: { code: "TRUNK_BROKEN" },
    });
  });

  it("does not repeat data whose acknowledgement was lost", async () => {
    const sites = new TwoSites();
    await sites.settle();
    sites.north.write("one");
    while (sites.cable!.dialing.deliver());
    sites.cable!.cut();
    await sites.pass(1000);
    expect(sites.south.text).toBe("one");
    expect(sites.dialed.status().counters).toMatchObject({ resent: 0 });
  });

  it("does not repeat data that waits for its reader while the session is resumed", async () => {
    const sites = new TwoSites();
    await sites.settle();
    sites.south.stream!.pause();
    sites.north.write("one ");
    await sites.settle();
    sites.cable!.cut();
    await sites.pass(1000);
    sites.north.write("two");
    sites.south.stream!.resume();
    await sites.settle();
    expect(sites.south.text).toBe("one two");
    expect(sites.accepted.status().counters).toMatchObject({ repeated: 1 });
  });

  it("a side that has not noticed the cut lets the new connection replace the old one", async () => {
    const sites = new TwoSites();
    await sites.settle();
    const old = sites.cable!;
    old.settle = () => false;
    old.dialing.fail();
    sites.north.write("one");
    sites.south.write("eins");
    await sites.pass(1000);
    // Messages in flight on the old connection are ignored.
    expect([old.accepting.closed, old.accepting.events]).toEqual([true, undefined]);
    expect(sites.south.lines).toEqual(["up", "suspended TRUNK_BROKEN", "resumed", "data one"]);
    expect(sites.north.lines).toEqual(["up", "suspended TRUNK_BROKEN", "resumed", "data eins"]);
  });

  it("loses everything when the grace time is over, on both sides, and starts again", async () => {
    const sites = new TwoSites({ limits: { graceMs: 5000 } });
    await sites.settle();
    sites.reachable = false;
    sites.north.write("lost");
    sites.cable!.cut();
    await sites.pass(4900);
    expect([sites.dialed.state, sites.accepted.state]).toEqual(["suspended", "suspended"]);
    await sites.pass(200);
    expect([sites.dialed.state, sites.accepted.state]).toEqual(["down", "down"]);
    expect([sites.north.reason?.code, sites.south.reason?.code]).toEqual([
      "TRUNK_GRACE_OVER",
      "TRUNK_GRACE_OVER",
    ]);
    expect(sites.dialed.status().lastReason?.code).toBe("TRUNK_GRACE_OVER");
    sites.reachable = true;
    await sites.pass(20_000);
    sites.north.write("new");
    await sites.settle();
    const lost = ["up", "suspended TRUNK_BROKEN", "lost TRUNK_GRACE_OVER", "up"];
    expect(sites.north.lines).toEqual(lost);
    expect(sites.south.lines).toEqual([...lost, "data new"]);
  });

  it("a remote site that restarted does not know the session: everything is lost, and a new one starts", async () => {
    const sites = new TwoSites();
    await sites.settle();
    const second = new Notebook();
    const restarted = new TrunkAcceptor({ site: "south", clock: sites.clock });
    const link = restarted.accept({ peer: "north", secret: SECRET, onSession: second.onSession });
    sites.acceptor.take = (wire) => restarted.take(wire);
    sites.cable!.cut();
    await sites.pass(1000);
    expect(sites.north.lines).toEqual(["up", "suspended TRUNK_BROKEN", "lost TRUNK_SESSION_UNKNOWN", "up"]);
    expect(second.lines).toEqual(["up"]);
    expect(link.state).toBe("up");
  });

  it("a dialing site that restarted starts a new session, and the old one is lost at once", async () => {
    const sites = new TwoSites();
    await sites.settle();
    const second = new Notebook();
    const first = sites.cable!;
    dialTrunk({
      site: "north",
      peer: "south",
      secret: SECRET,
      clock: sites.clock,
      onSession: second.onSession,
      open: async () => {
        sites.cable = new Cable();
        sites.acceptor.take(sites.cable.accepting);
        return sites.cable.dialing;
      },
    });
    await expect.poll(() => sites.settle().then(() => second.lines)).toEqual(["up"]);
    expect(sites.south.lines).toEqual(["up", "lost TRUNK_REPLACED", "up"]);
    // The replaced site is notified, and waits before it reconnects.
    first.settle();
    expect(sites.north.lines).toEqual(["up", "lost TRUNK_REPLACED"]);
    await sites.pass(4000);
    expect(sites.north.lines).toHaveLength(2);
  });

  it("a cut at any step of the handshake loses nothing: the session is resumed or restarted", async () => {
    for (const lostMessages of [1, 2, 3, 4, 5]) {
      const sites = new TwoSites();
      await sites.turn();
      // HELLO, HELLO, PROOF, WELCOME, READY: cut before each of them
      for (let i = 1; i < lostMessages; i++)
        (i % 2 === 1 ? sites.cable!.dialing : sites.cable!.accepting).deliver();
      sites.cable!.cut();
      await sites.pass(1000);
      sites.north.write("one");
      sites.south.write("eins");
      await sites.settle();
      const interrupted = lostMessages === 5 ? ["suspended TRUNK_BROKEN", "resumed"] : [];
      expect(sites.north.lines).toEqual(["up", ...interrupted, "data eins"]);
      expect(sites.south.lines).toEqual(["up", "data one"]);
    }
  });

  it("a connection that loses the last message of the handshake is replaced, and the session stays", async () => {
    const sites = new TwoSites();
    await sites.turn();
    const { dialing, accepting } = sites.cable!;
    for (const end of [dialing, accepting, dialing, accepting]) end.deliver();
    dialing.drop();
    sites.north.write("one");
    await sites.pass(1000);
    expect(sites.north.lines).toEqual(["up", "suspended TRUNK_BROKEN", "resumed"]);
    expect(sites.south.lines).toEqual(["up", "data one"]);
  });

  it("a stream that is ended delivers everything first; then a new session starts", async () => {
    const sites = new TwoSites();
    await sites.settle();
    const first = sites.north.stream!;
    first.end(Buffer.alloc(3_000_000, "x"));
    await sites.pass(100);
    expect(first.destroyed).toBe(true);
    expect(sites.south.text).toHaveLength(3_000_000);
    expect(sites.south.events).toEqual(["up", "lost TRUNK_CLOSED"]);
    await sites.pass(1000);
    sites.north.write("new");
    sites.south.write("words");
    await sites.settle();
    expect([sites.north.lines.slice(-2), sites.south.lines.slice(-2)]).toEqual([
      ["up", "data words"],
      ["up", "data new"],
    ]);
  });

  it("destroying a stream ends the session on both sides at once, and none of its data arrives later", async () => {
    const sites = new TwoSites();
    await sites.settle();
    sites.south.stream!.pause();
    sites.north.stream!.write(Buffer.alloc(3_000_000));
    await sites.settle();
    sites.north.stream!.destroy();
    await sites.pass(1000);
    expect(sites.south.lines).toEqual(["up", "lost TRUNK_CLOSED", "up"]);
    sites.north.write("again");
    await sites.settle();
    expect(sites.south.text).toBe("again");
  });

  it("retries with growing delays until the remote site answers", async () => {
    const at: number[] = [];
    const clock = new FakeClock();
    const { onSession } = new Notebook();
    const link = dialTrunk({
      site: "north",
      peer: "south",
      secret: SECRET,
      onSession,
      clock,
      random: () => 0,
      backoff: { firstMs: 100, maxMs: 400 },
      open: async () => {
        at.push(clock.now());
        throw new Error("no route");
      },
    });
    for (let ms = 0; ms < 900; ms += 10) {
      clock.advance(10);
      for (let i = 0; i < 20; i++) await Promise.resolve();
    }
    // Half of each delay is random, and that half is 0 here. The first delay starts with the clock's first
    // step.
    expect(at.map((ms) => ms - at[1]!).slice(1)).toEqual([0, 100, 300, 500, 700]);
    link.close();
    expect(clock.pending).toBe(0);
  });

  it("gives up an attempt that hangs, and closes its connection when it comes late", async () => {
    const late: ((wire: Cable["dialing"]) => void)[] = [];
    const sites = new TwoSites({
      open: () => new Promise((resolve) => void late.push(resolve)),
      limits: { handshakeMs: 1000 },
    });
    await sites.pass(2000);
    expect(late.length).toBe(2);
    const cable = new Cable();
    late[0]!(cable.dialing);
    await sites.turn();
    expect(cable.dialing.closed).toBe(true);
    sites.dialed.close();
    await sites.turn();
    late[1]!(new Cable().dialing);
    await sites.pass(100_000, 1000);
    expect([late.length, sites.north.lines]).toEqual([2, []]);
  });

  it("tries several addresses in turn, until it is closed", async () => {
    const tried: string[] = [];
    const failing = (name: string) => async () => {
      tried.push(name);
      throw new Error("not here");
    };
    const sites = new TwoSites({ open: [failing("a"), failing("b")] });
    await sites.pass(1500);
    expect(tried.slice(0, 4)).toEqual(["a", "b", "a", "b"]);
    expect(sites.dialed.status().lastReason?.message).toContain("not here");
    sites.dialed.close();
    const before = tried.length;
    await sites.pass(60_000, 1000);
    expect(tried).toHaveLength(before);
  });
});

describe("several links between two sites", () => {
  const second = (sites: TwoSites, link: string, notebook: Notebook) => {
    const cables: Cable[] = [];
    const dialed = dialTrunk({
      site: "north",
      peer: "south",
      link,
      secret: SECRET,
      clock: sites.clock,
      random: () => 0,
      onSession: notebook.onSession,
      logger: notebook.logger,
      open: async () => {
        const cable = new Cable();
        cables.push(cable);
        sites.acceptor.take(cable.accepting);
        return cable.dialing;
      },
    });
    const settle = async (): Promise<void> => {
      do await sites.turn();
      while (cables.at(-1)?.settle());
    };
    return { dialed, settle };
  };

  it("have a session each: when one does not read, the other continues", async () => {
    const sites = new TwoSites();
    const [here, there] = [new Notebook(), new Notebook()];
    const accepted = { peer: "north", link: "other", secret: SECRET, onSession: there.onSession };
    sites.acceptor.accept(accepted);
    expect(() => sites.acceptor.accept(accepted)).toThrow(
      expect.objectContaining({ code: "TRUNK_OPTIONS_INVALID" }),
    );
    const other = second(sites, "other", here);
    await sites.settle();
    await other.settle();
    sites.south.stream!.pause();
    sites.north.stream!.write(Buffer.alloc(5_000_000));
    await sites.settle();
    here.write("hello");
    await other.settle();
    expect(there.text).toBe("hello");
    expect(sites.south.text).toBe("");
  });

  it("a link that the remote site does not have is refused after authentication, and both sides log it", async () => {
    const sites = new TwoSites();
    await sites.settle();
    const notebook = new Notebook();
    const other = second(sites, "other", notebook);
    await other.settle();
    expect(sites.acceptor.refused.get("TRUNK_LINK_UNKNOWN")).toBe(1);
    expect(other.dialed.status().lastReason).toMatchObject({
      code: "TRUNK_LINK_UNKNOWN",
      message: expect.stringContaining('Site south has no link "other" with site north.'),
    });
    expect([notebook.lines, sites.north.lines]).toEqual([[], ["up"]]);
  });
});

describe("backpressure", () => {
  const block = Buffer.alloc(10_000, "x");

  it("a reader that does not read holds no more than the window, and stops the writer", async () => {
    const limits = { windowBytes: 200_000 };
    const sites = new TwoSites({ limits }, {});
    await sites.settle();
    sites.south.stream!.pause();
    let written = 0;
    for (; written < 500 && sites.north.stream!.write(block); written++) await sites.settle();
    expect(written).toBeLessThan(40);
    sites.north.stream!.write(Buffer.alloc(3_000_000, "y"));
    await sites.pass(1000);
    const held = sites.accepted.status().incomingBytes;
    expect(held).toBeGreaterThan(150_000);
    expect(held).toBeLessThanOrEqual(200_000 + 64 * 1024);
    expect(sites.north.stream!.writableNeedDrain).toBe(true);
    sites.south.stream!.resume();
    await sites.pass(100);
    expect(sites.south.text).toHaveLength((written + 1) * block.length + 3_000_000);
    expect(sites.north.stream!.writableNeedDrain).toBe(false);
    expect(await sites.dialed.drain(0)).toBe(true);
  });

  it("one-byte writes also use up the window", async () => {
    const limits = { windowBytes: 140_000 };
    const sites = new TwoSites({ limits }, { limits });
    await sites.settle();
    sites.south.stream!.pause();
    let written = 0;
    for (; sites.north.stream!.writableLength === 0 && written < 50_000; written++) sites.north.write("x");
    expect(written).toBeLessThan(140_000 / 14 + 10);
    await sites.settle();
    sites.south.stream!.resume();
    await sites.pass(100);
    expect(sites.south.text).toHaveLength(written);
    expect(sites.south.events).toEqual(["up"]);
  });

  it("a reader that pauses again and again gets everything in order", async () => {
    const limits = { windowBytes: 140_000 };
    const sites = new TwoSites({ limits }, { limits });
    await sites.settle();
    const { stream } = sites.south;
    sites.south.onData = () => void stream!.pause();
    let expected = "";
    for (let i = 0; i < 400; i++) {
      const word = `${i} `.padEnd((i * 37) % 3000, "x");
      expected += word;
      sites.north.write(word);
    }
    for (let i = 0; i < 2000 && sites.south.text.length < expected.length; i++) {
      stream!.resume();
      await sites.pass(10);
    }
    expect(sites.south.text === expected).toBe(true);
  });

  it("acknowledgements that were lost with the connection are sent again", async () => {
    const limits = { windowBytes: 200_000 };
    const sites = new TwoSites({ limits }, { limits });
    await sites.settle();
    for (let i = 0; i < 100; i++) sites.north.stream!.write(block);
    while (sites.cable!.dialing.deliver());
    sites.cable!.cut();
    await sites.pass(1000);
    expect(sites.south.text).toHaveLength(100 * block.length);
  });

  it("drain waits until everything was acknowledged, or until its time is over", async () => {
    const sites = new TwoSites();
    await sites.settle();
    sites.north.write("one");
    const drained = sites.dialed.drain(10_000);
    await sites.pass(100);
    expect(await drained).toBe(true);
    sites.north.write("two");
    const late = sites.dialed.drain(1000);
    sites.clock.advance(1000);
    expect(await late).toBe(false);
  });
});

describe("keep-alive", () => {
  it("an idle connection stays open", async () => {
    const sites = new TwoSites();
    await sites.settle();
    await sites.pass(600_000, 1000);
    expect(sites.north.lines).toEqual(["up"]);
    expect(sites.south.lines).toEqual(["up"]);
  });

  it("a silent connection is closed and replaced", async () => {
    const sites = new TwoSites();
    await sites.settle();
    sites.north.write("one");
    // nothing is delivered on this cable any more, and no side is notified
    sites.cable!.settle = () => false;
    for (let i = 0; i < 60 && sites.north.lines.length === 1; i++) {
      sites.clock.advance(1000);
      await sites.turn();
    }
    expect(sites.north.lines).toEqual(["up", "suspended TRUNK_SILENT"]);
    await sites.pass(1000);
    expect(sites.north.lines).toEqual(["up", "suspended TRUNK_SILENT", "resumed"]);
    expect(sites.south.text).toBe("one");
  });

  it("a process that was paused for a long time does not take the peer for silent", async () => {
    const sites = new TwoSites();
    await sites.settle();
    sites.clock.stall(100_000);
    await sites.pass(5000);
    expect(sites.north.lines).toEqual(["up"]);
  });
});
