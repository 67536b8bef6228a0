import type { HiddenNode, Process } from "@isthmus/core";
import { atom, encode, equals, type Pid, parseTerm, type Tuple, tuple } from "@isthmus/etf";
import { describe, expect, it } from "vitest";
import { BRIDGE, ORDERS, ROUTE, startWithOpenPids, type TwoClusters } from "./two-clusters.ts";

const MAY_EXIT = {
  action: "allow",
  from: ["shop"],
  to: ["billing"],
  pid: true,
  operations: ["exit"],
} as const;

/** A process in the shop and one in billing, with the proxy pid by which each knows the other. */
async function pair(two: TwoClusters, trapExit = false) {
  const near = two.shop1.spawn({ trapExit });
  const far = two.billing1.spawn({ trapExit });
  far.send(far.pid, 0);
  await far.receive();
  return { near, far, farHere: await two.give(far.pid), nearThere: await sent(two, near) };
}

/** Returns the proxy pid by which billing knows a process of the shop. */
async function sent(two: TwoClusters, process: Process): Promise<Pid> {
  const receiver = two.billing1.spawn();
  process.send(await two.give(receiver.pid), process.pid);
  return receiver.receive<Pid>();
}

/** Returns the next message to `process` other than the marker `0`. */
async function exitOf(process: Process): Promise<unknown> {
  return (await process.receive({ match: (message) => message !== 0 })) as unknown;
}

describe("a link to a process whose pid was sent", () => {
  it("kills the linking process with the original reason", async () => {
    await using two = await startWithOpenPids();
    const { near, far, farHere } = await pair(two);
    near.link(farHere);
    await two.settled();
    far.exit(parseTerm("{out, of, [stock]}"));
    expect(await near.exited).toEqual(parseTerm("{out, of, [stock]}"));
    expect(two.relations).toBe(0);
  });

  it("sends a message when exits are trapped, and does nothing for the reason normal", async () => {
    await using two = await startWithOpenPids();
    const { near, far, farHere } = await pair(two, true);
    const other = two.shop1.spawn();
    near.link(farHere);
    other.link(farHere);
    await two.settled();
    far.exit();
    expect(await exitOf(near)).toEqual(tuple(atom("EXIT"), farHere, atom("normal")));
    await two.settled();
    expect(other.alive).toBe(true);
  });

  it("is noproc when that process is gone", async () => {
    await using two = await startWithOpenPids();
    const { near, far, farHere } = await pair(two);
    far.exit();
    near.link(farHere);
    expect(await near.exited).toBe(atom("noproc"));
  });

  it("can be removed and made again", async () => {
    await using two = await startWithOpenPids();
    const { near, far, farHere } = await pair(two, true);
    for (let i = 0; i < 3; i++) {
      near.link(farHere);
      near.unlink(farHere);
    }
    await two.settled();
    await expect.poll(() => two.relations).toBe(0);
    near.link(farHere);
    await two.settled();
    far.exit(atom("done"));
    expect(await exitOf(near)).toEqual(tuple(atom("EXIT"), farHere, atom("done")));
    await two.settled();
    expect(near.mailboxSize).toBe(0);
    expect(two.relations).toBe(0);
  });

  it("ends with noconnection when the node disconnects", async () => {
    await using two = await startWithOpenPids();
    const { near, farHere } = await pair(two, true);
    near.link(farHere);
    await two.settled();
    two.billing1.disconnect(BRIDGE);
    expect(await exitOf(near)).toEqual(tuple(atom("EXIT"), farHere, atom("noconnection")));
  });

  it("works from billing, too", async () => {
    await using two = await startWithOpenPids();
    const { near, far, nearThere } = await pair(two, true);
    far.link(nearThere);
    await two.settled(two.shop1);
    await expect.poll(() => two.relations).toBeGreaterThan(0);
    await two.settled();
    near.exit(atom("gone"));
    expect(await exitOf(far)).toEqual(tuple(atom("EXIT"), nearThere, atom("gone")));
  });

  it("that both processes have made works both ways", async () => {
    await using two = await startWithOpenPids();
    for (const first of ["near", "far"] as const) {
      const both = await pair(two);
      both.near.link(both.farHere);
      both.far.link(both.nearThere);
      await two.settled();
      await expect.poll(() => two.relations).toBeGreaterThan(0);
      await two.settled();
      both[first].exit(atom("together"));
      expect(await both[first === "near" ? "far" : "near"].exited).toBe(atom("together"));
    }
  });

  it("ends the other process where a rule allows exits", async () => {
    await using two = await startWithOpenPids({ policy: [MAY_EXIT] });
    const { near, far, farHere } = await pair(two);
    near.link(farHere);
    await two.settled();
    near.exit(atom("boom"));
    expect(await far.exited).toBe(atom("boom"));
    const next = await pair(two);
    next.near.link(next.farHere);
    await two.settled();
    two.shop1.disconnect(BRIDGE);
    expect(await next.far.exited).toBe(atom("noconnection"));
  });
});

it("a link that is made after a reconnection outlives the end of earlier ones", {
  tags: ["long"],
}, async () => {
  await using two = await startWithOpenPids({ policy: [MAY_EXIT] });
  const { near, far, farHere, nearThere } = await pair(two, true);
  for (let i = 0; i < 5000; i++) two.shop1.spawn().link(farHere);
  near.link(farHere);
  await two.settled();
  two.shop1.disconnect(BRIDGE);
  near.link(farHere);
  await two.settled();
  expect(two.relations).toBe(1);
  near.exit(atom("gone"));
  await expect.poll(() => two.relations).toBe(0);
  await two.settled(two.clusters.node("shop2"));
  const reasons = [];
  while (far.mailboxSize > 0) {
    const { elements } = await far.receive<Tuple>();
    if (elements?.[1] !== undefined && equals(elements[1], nearThere)) reasons.push(elements[2]);
  }
  expect(reasons).toEqual([atom("noconnection"), atom("gone")]);
});

it("an unlink cancels a queued exit signal, which would end the next link", async () => {
  await using two = await startWithOpenPids({ limits: { maxMessageBytes: 10_000 } });
  const { near, far, farHere } = await pair(two, true);
  near.link(farHere);
  await relinkAfterDrop(two, near, farHere);
  far.exit(atom("gone"));
  expect(await exitOf(near)).toEqual(tuple(atom("EXIT"), farHere, atom("gone")));
});

it("so does an unlink by the process that has not made the link", async () => {
  const policy = [MAY_EXIT, { ...MAY_EXIT, from: ["billing"], to: ["shop"] }];
  await using two = await startWithOpenPids({ policy, limits: { maxMessageBytes: 10_000 } });
  const { near, far, farHere, nearThere } = await pair(two, true);
  far.link(nearThere);
  await relinkAfterDrop(two, near, farHere);
  far.exit(atom("gone"));
  expect(await exitOf(near)).toEqual(tuple(atom("EXIT"), farHere, atom("gone")));
});

/**
 * Makes the bridge drop a message. While the exit signal for that waits, the sender unlinks and links again.
 */
async function relinkAfterDrop(two: TwoClusters, near: Process, farHere: Pid): Promise<void> {
  await two.settled();
  const billing = two.clusters.bridge.router("billing");
  let release = (): void => undefined;
  billing.settling = new Promise<void>((resolve) => {
    release = resolve;
  });
  near.send(farHere, Buffer.alloc(20_000));
  await two.read();
  near.unlink(farHere);
  near.link(farHere);
  await two.read();
  billing.settling = undefined;
  release();
  await two.settled();
}

describe("a link that is still queued when its node reconnects", () => {
  /** Queues a link from `near` to `far`, and reconnects the shop's node. */
  async function staleLink(two: TwoClusters) {
    const processes = await pair(two, true);
    const { near, farHere } = processes;
    const release = two.holdBilling();
    near.link(farHere);
    await two.read();
    two.shop1.disconnect(BRIDGE);
    expect(await exitOf(near)).toEqual(tuple(atom("EXIT"), farHere, atom("noconnection")));
    await two.read();
    return { ...processes, release };
  }

  it("does not end the same link from the new connection", async () => {
    await using two = await startWithOpenPids();
    const { near, far, farHere, release } = await staleLink(two);
    near.link(farHere);
    await two.read();
    release();
    await two.settled();
    expect(two.relations).toBe(1);
    far.exit(atom("gone"));
    expect(await exitOf(near)).toEqual(tuple(atom("EXIT"), farHere, atom("gone")));
  });

  it("does not disable a link that the other process has made since", async () => {
    await using two = await startWithOpenPids();
    const { near, far, nearThere, release } = await staleLink(two);
    far.link(nearThere);
    await expect.poll(() => two.relations).toBe(1);
    release();
    await two.settled();
    near.exit(atom("gone"));
    await expect.poll(() => two.relations).toBe(0);
    expect(await exitOf(far)).toEqual(tuple(atom("EXIT"), nearThere, atom("gone")));
  });
});

describe("without a rule, a link cannot kill a process:", () => {
  /**
   * Applies `end` to a process that has linked to one in billing.
   * @returns what the billing process received
   */
  async function after(end: (node: HiddenNode, process: Process) => void) {
    await using two = await startWithOpenPids();
    const { near, far, farHere } = await pair(two);
    const trapping = await pair(two, true);
    near.link(farHere);
    near.link(trapping.farHere);
    await two.settled();
    end(two.shop1, near);
    await expect.poll(() => two.relations).toBe(0);
    await two.settled(two.clusters.node("shop2"));
    return { alive: far.alive, messages: trapping.far.mailboxSize };
  }

  it("the linking process's exit does not reach the other process", async () => {
    expect(await after((_node, process) => process.exit(atom("boom")))).toEqual({ alive: true, messages: 0 });
  });

  it("neither does the disconnect of its node", async () => {
    expect(await after((node) => node.disconnect(BRIDGE))).toEqual({ alive: true, messages: 0 });
  });
});

describe("exit/2", () => {
  it("reaches a process where a rule allows it, with a sender that is known", async () => {
    await using two = await startWithOpenPids({ policy: [MAY_EXIT] });
    const { near, far, farHere, nearThere } = await pair(two, true);
    near.exitOther(farHere, atom("please"));
    expect(await exitOf(far)).toEqual(tuple(atom("EXIT"), nearThere, atom("please")));
    near.exitOther(farHere, atom("kill"));
    expect(await far.exited).toBe(atom("killed"));
  });

  it("is denied without a rule, and logged", async () => {
    await using two = await startWithOpenPids();
    const { near, far, farHere } = await pair(two, true);
    near.exitOther(farHere, atom("kill"));
    near.send(farHere, tuple(atom("EXIT"), near.pid, atom("forged")));
    await two.settled();
    expect([far.alive, far.mailboxSize]).toEqual([true, 0]);
    expect(two.clusters.denied).toMatchObject([
      { cluster: "shop", to: "billing", node: "shop1@shop", operation: "exit" },
      { operation: "exit", reason: "it has the shape of OTP's message about an exit or a node" },
    ]);
  });

  it("works only for the nodes that a rule names", async () => {
    await using two = await startWithOpenPids({ policy: [{ ...MAY_EXIT, fromNodes: ["shop2@*"] }] });
    const { near, far, farHere } = await pair(two);
    near.exitOther(farHere, atom("kill"));
    await two.settled();
    expect(far.alive).toBe(true);
    const shop2 = two.clusters.node("shop2");
    shop2.spawn().exitOther(await two.give(far.pid, shop2), atom("kill"));
    expect(await far.exited).toBe(atom("killed"));
  });
});

describe("while the other node connects", () => {
  it("a process that links and exits leaves no state, and ends the other where a rule allows it", async () => {
    for (const policy of [[], [MAY_EXIT]]) {
      await using two = await startWithOpenPids({ policy });
      const { near, far, farHere } = await pair(two);
      two.clusters.bridge.node("billing").disconnect("billing1@billing");
      near.link(farHere);
      near.exit(atom("boom"));
      if (policy.length > 0) expect(await far.exited).toBe(atom("boom"));
      await expect.poll(() => two.shop1.call(ORDERS, 1).catch(() => 0)).toBe(1);
      await expect.poll(() => two.relations).toBe(0);
      expect(far.alive).toBe(policy.length === 0);
    }
  });

  it("a link that is removed and made again gets the exit that follows", async () => {
    await using two = await startWithOpenPids({ policy: [MAY_EXIT] });
    const { near, far, farHere } = await pair(two);
    two.clusters.bridge.node("billing").disconnect("billing1@billing");
    near.link(farHere);
    near.unlink(farHere);
    near.link(farHere);
    near.exit(atom("boom"));
    await expect.poll(() => two.shop1.call(ORDERS, 1).catch(() => 0)).toBe(1);
    await expect.poll(() => two.relations).toBe(0);
    expect(await far.exited).toBe(atom("boom"));
  });
});

it("links from two clusters to the same node are independent", async () => {
  const clusters = { shop: ["shop1"], stock: ["stock1"], billing: ["billing1"] };
  await using two = await startWithOpenPids({ clusters, routes: [ROUTE, { ...ROUTE, from: "stock" }] });
  const linked = [];
  const workers = [two.billing1.spawn(), two.billing1.spawn()] as const;
  for (const [i, node] of [two.shop1, two.clusters.node("stock1")].entries()) {
    const process = node.spawn();
    process.link(await two.give(workers[i]!.pid, node));
    await two.settled(node);
    linked.push(process);
  }
  workers[0].exit(atom("gone"));
  await Promise.race(linked.map(({ exited }) => exited));
  expect(linked.map(({ alive }) => alive)).toEqual([false, true]);
  workers[1].exit(atom("gone"));
  expect(await linked[1]!.exited).toBe(atom("gone"));
});

it("a link that is made twice is one link", async () => {
  await using two = await startWithOpenPids();
  const worker = two.billing1.spawn();
  const peer = await two.clusters.raw("shop", "raw1");
  const ref = peer.reference(1, 2, 3);
  two.orders.exit();
  two.billing1.serve("orders", { call: () => worker.pid });
  peer.send(
    tuple(6, peer.pid(5), atom(""), atom("orders")),
    encode(tuple(atom("$gen_call"), tuple(peer.pid(5), ref), atom("worker"))),
  );
  const [, pid] = ((await peer.next()).body as ReturnType<typeof tuple>).elements;
  for (let i = 0; i < 2; i++) peer.send(tuple(1, peer.pid(5), pid!));
  await expect.poll(() => two.relations).toBe(1);
  await two.shop1.call(ORDERS, 1);
  worker.exit(atom("gone"));
  expect((await peer.next()).body).toBe(atom("gone"));
  expect(two.relations).toBe(0);
});

it("a link counts once, and only for the node that has made it", async () => {
  // One node may have four links.
  await using two = await startWithOpenPids({ limits: { maxRelations: 16 } });
  const { near, nearThere } = await pair(two);
  for (let i = 0; i < 3; i++) near.link((await pair(two)).farHere);
  await two.settled();
  expect(two.clusters.bridge.status().clusters[0]!.limits.relations).toBe(3 / 4);
  const watcher = two.billing1.spawn();
  for (let i = 0; i < 4; i++) watcher.monitor(nearThere);
  await expect.poll(() => two.relations).toBe(3 + 4);
});
