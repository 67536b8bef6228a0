import { atom, Pid, tuple } from "@isthmus/etf";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { startBeam } from "../../../../test/support/beam.ts";
import { eachOtp } from "../../../../test/support/peers.ts";
import { startNode } from "../../src/node/node.ts";
import { startPg } from "../../src/pg/pg-scope.ts";
import { BEAM, type BeamPair, startBeamPair } from "../calls/beam-pair.ts";

eachOtp("a node named by a BEAM", ({ otp }) => {
  let pair: BeamPair;
  beforeAll(async () => {
    pair = await startBeamPair(otp);
    await pair.beam.eval("isthmus_probe:orders(orders)");
  });
  afterAll(() => pair?.stop());

  describe("a dynamic node name", () => {
    it("is assigned when we connect; the node is hidden, calls and is called", async () => {
      const node = await startNode({
        name: { from: BEAM },
        cookie: "monster",
        epmd: { host: "127.0.0.1", port: pair.epmd.port },
      });
      try {
        expect(node.name).toMatch(/^[0-9A-Z]+@127\.0\.0\.1$/);
        expect(node.port).toBeUndefined();
        // The other node registers the connection slightly later.
        await expect.poll(() => pair.beam.eval(`lists:member('${node.name}', nodes(hidden))`)).toBe("true");
        expect(await pair.beam.eval(`lists:member('${node.name}', nodes())`)).toBe("false");
        const answer = await node.call({ name: "orders", node: BEAM }, tuple(atom("echo"), 1));
        expect(answer).toBe(1);
        const server = node.serve("adder", { call: (request) => Number(request) + 1 });
        expect(server.pid).toBeInstanceOf(Pid);
        expect(await pair.beam.eval(`gen_server:call({adder, '${node.name}'}, 41)`)).toBe("42");
        // the name stays when the node connects again
        const before = node.name;
        node.disconnect(BEAM);
        await node.connect(BEAM);
        expect(node.name).toBe(before);
        expect(await pair.beam.eval(`gen_server:call({adder, '${before}'}, 1)`)).toBe("2");
      } finally {
        await node.close();
      }
    });

    it("changes if another node took it while we were disconnected", async () => {
      const options = {
        name: { from: BEAM },
        cookie: "monster",
        epmd: { host: "127.0.0.1", port: pair.epmd.port },
      };
      await using first = await startNode(options);
      const server = first.serve("adder", { call: (request) => Number(request) + 1 });
      await pair.beam.eval("element(1, pg:start(pg))");
      const groups = startPg(first);
      groups.join(atom("adders"), server);
      await expect.poll(() => pair.beam.eval("length(pg:get_members(adders))")).toBe("1");
      const before = first.name;
      await pair.beam.eval(`erlang:disconnect_node('${before}')`);
      await expect.poll(() => first.nodes()).toEqual([]);
      await using second = await startNode(options);
      expect(second.name).toBe(before);
      const echo = tuple(atom("echo"), 1);
      // this call has a pid with the old name
      const call = first.call({ name: "orders", node: BEAM }, echo);
      await expect(call).rejects.toThrow(`This node was called ${before} until it lost its connection`);
      expect(first.name).not.toBe(before);
      expect(await first.call({ name: "orders", node: BEAM }, echo)).toBe(1);
      expect(server.pid.node.text).toBe(first.name);
      expect(await pair.beam.eval(`gen_server:call({adder, '${first.name}'}, 41)`)).toBe("42");
      expect(await first.call("adder", 1)).toBe(2);
      // Our pids have changed, so we join the group again.
      expect(groups.members(atom("adders"))).toEqual([]);
      groups.join(atom("adders"), server);
      await expect
        .poll(() => pair.beam.eval("[gen_server:call(P, 2) || P <- pg:get_members(adders)]"))
        .toBe("[3]");
      expect(await second.call({ name: "orders", node: BEAM }, echo)).toBe(1);
    });

    it("is assigned by the first of several nodes, and lost with it", async () => {
      await using other = await pair.another("other@127.0.0.1");
      await using node = await startNode({
        name: { from: BEAM },
        cookie: "monster",
        epmd: { host: "127.0.0.1", port: pair.epmd.port },
      });
      await node.connect(other.name);
      node.disconnect(BEAM);
      expect(node.nodes()).toEqual([]);
      await Promise.all([node.connect(other.name), node.connect(BEAM)]);
      expect(node.nodes()).toHaveLength(2);
      await expect.poll(() => other.nodes().map(({ node }) => node)).toEqual([node.name]);
      await expect.poll(() => pair.beam.eval(`lists:member('${node.name}', nodes(hidden))`)).toBe("true");
    });

    it("is assigned to a BEAM that connects to us first", async () => {
      const epmd = { host: "127.0.0.1", port: pair.epmd.port };
      await using node = await startNode({ name: "namer@127.0.0.1", cookie: "monster", epmd });
      node.serve("echo", { call: (request) => request });
      const options = { cookie: "monster", epmdPort: pair.epmd.port, otp };
      const unnamed = await startBeam({ name: "undefined@127.0.0.1", ...options });
      try {
        expect(await unnamed.eval(`net_kernel:connect_node('${node.name}')`)).toBe("true");
        const echo = `X = {node(), self()}, X =:= gen_server:call({echo, '${node.name}'}, X)`;
        expect(await unnamed.eval(echo)).toBe("true");
        expect(node.nodes()).toMatchObject([
          { node: expect.stringMatching(/^[0-9A-Z]+@127\.0\.0\.1$/), hidden: true },
        ]);
        // The next node gets the same name, so that other nodes do not accumulate atoms.
        const [before] = node.nodes();
        await unnamed.eval(`erlang:disconnect_node('${node.name}')`);
        await expect.poll(() => node.nodes()).toEqual([]);
        await expect.poll(() => unnamed.eval("node()")).toBe("nonode@nohost");
        expect(await unnamed.eval(`net_kernel:connect_node('${node.name}')`)).toBe("true");
        expect(node.nodes()).toEqual([{ ...before, creation: before!.creation + 1 }]);
        expect(await unnamed.eval("node()")).toContain(before!.node);
      } finally {
        await unnamed.stop();
      }
    });

    it("fails with a code when the other node does not assign one", async () => {
      const start = startNode({
        name: { from: BEAM },
        cookie: "wrong",
        epmd: { host: "127.0.0.1", port: pair.epmd.port },
      });
      await expect(start).rejects.toMatchObject({ code: expect.stringMatching(/^HANDSHAKE_/) });
    });
  });
});
