import { atom, inspectTerm, Pid, type Term, type Tuple, tuple } from "@isthmus/etf";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { eachOtp } from "../../../../test/support/peers.ts";
import type { ProcessTable } from "../../src/calls/process-table.ts";
import type { Down, Process } from "../../src/process/process.ts";
import { BEAM, type BeamPair, JS, startBeamPair } from "./beam-pair.ts";

eachOtp("a BEAM and we", ({ otp, release }) => {
  let pair: BeamPair;
  let table: ProcessTable;
  const orders = { name: "orders", node: BEAM };
  const erl = (code: string): Promise<string> => pair.beam.eval(code);

  beforeAll(async () => {
    pair = await startBeamPair(otp);
    table = pair.node.processes;
    await erl("isthmus_probe:orders(orders)");
  });
  afterAll(() => pair?.stop());

  describe("sys calls to a BEAM", () => {
    it("return the state and the status of a gen_server", async () => {
      expect(inspectTerm(await table.sys.getState(orders), { compact: true })).toBe(
        await erl("sys:get_state(orders)"),
      );
      const status = (await table.sys.getStatus(orders)) as Tuple;
      expect(status.elements[0]).toBe(atom("status"));
      expect(status.elements[1]).toBeInstanceOf(Pid);
    });

    it("fail if the process does not know the request", async () => {
      const state = table.sys.getState({ name: "code_server", node: BEAM });
      await expect(state).rejects.toMatchObject({ code: "SYS_REFUSED" });
    });

    it("suspends and resumes", async () => {
      await table.sys.suspend(orders);
      await expect(table.call(orders, atom("whoami"), { timeoutMs: 50 })).rejects.toMatchObject({
        code: "CALL_TIMEOUT",
      });
      await table.sys.resume(orders);
      expect(await erl("element(1, sys:get_status(orders))")).toBe("status");
    });

    it("terminate the process", async () => {
      await erl("isthmus_probe:orders(doomed)");
      const watcher = table.spawn();
      watcher.monitor({ name: "doomed", node: BEAM });
      await table.sys.terminate({ name: "doomed", node: BEAM }, atom("enough"));
      const down = (await watcher.receive({ timeoutMs: 5000 })) as Tuple;
      expect(down.elements[4]).toBe(atom("enough"));
      watcher.exit();
    });
  });

  describe("sys calls from a BEAM", () => {
    const remote = `{counter, '${JS}'}`;

    it("return state and status, suspend, resume, terminate, and refuse unknown requests", async () => {
      let count = 40;
      let ended: Term | undefined;
      table.serve("counter", {
        call: () => ++count,
        state: () => tuple(atom("count"), count),
        terminate: (reason) => {
          ended = reason;
        },
      });
      expect(await erl(`sys:get_state(${remote})`)).toBe(release >= 26 ? "{count,40}" : "{ok,{count,40}}");
      expect(await erl(`sys:suspend(${remote})`)).toBe("ok");
      expect(await erl(`lists:nth(2, element(4, sys:get_status(${remote})))`)).toBe("suspended");
      expect(await erl(`element(1, element(2, catch gen_server:call(${remote}, any, 100)))`)).toBe("timeout");
      expect(await erl(`sys:resume(${remote})`)).toBe("ok");
      expect(await erl(`gen_server:call(${remote}, any)`)).toBe("42");
      expect(await erl(`catch sys:log(${remote}, true)`)).toMatch(/unknown_system_msg/);
      expect(await erl(`sys:terminate(${remote}, enough)`)).toBe("ok");
      expect(ended).toBe(atom("enough"));
    });
  });

  describe("processes that we spawn on a BEAM", () => {
    it("have our process as parent, and report their exit by link and monitor", async () => {
      const parent = table.spawn({ trapExit: true });
      const { pid, monitor } = await table.spawnOn(BEAM, "timer", "sleep", [atom("infinity")], {
        as: parent,
        link: true,
        monitor: true,
      });
      expect(await table.erpc.call(BEAM, "erlang", "is_process_alive", [pid])).toBe(true);
      parent.exitOther(pid, atom("stop"));
      const messages = [
        await parent.receive({ timeoutMs: 5000 }),
        await parent.receive({ timeoutMs: 5000 }),
      ] as Tuple[];
      const [exit, down] =
        messages[0]!.elements[0] === atom("EXIT") ? messages : [messages[1]!, messages[0]!];
      expect(exit!.elements).toEqual([atom("EXIT"), pid, atom("stop")]);
      expect(down!.elements).toEqual([atom("DOWN"), monitor, atom("process"), pid, atom("stop")]);
      parent.exit();
    });

    // These are the reasons that a BEAM sends after `spawn_request_abandon/1` and after an exit.
    it.each([
      { aborts: true, exit: undefined, reason: "abandoned" },
      { aborts: true, exit: "normal", reason: "abandoned" },
      { aborts: false, exit: "gone", reason: "gone" },
    ])("get an exit signal if the reply to a linked spawn is late: %j", async ({ aborts, exit, reason }) => {
      // Only a trace reports the exit reason of a process that nobody has had time to monitor.
      await erl(`persistent_term:put(ended, running), erlang:trace(new_processes, true, [procs, {tracer, spawn(fun() ->
        receive {trace, Pid, spawned, _, {erts_internal, dist_spawn_init, [{timer, sleep, _} | _]}} -> ok end,
        receive {trace, Pid, exit, Reason} -> erlang:trace(all, false, [all]), persistent_term:put(ended, Reason) end
      end)}])`);
      const parent = table.spawn();
      const abort = new AbortController();
      const options = { as: parent, link: true, signal: abort.signal };
      const spawned = table.spawnOn(BEAM, "timer", "sleep", [atom("infinity")], options);
      if (aborts) abort.abort();
      if (exit !== undefined) parent.exit(atom(exit));

      await expect(spawned).rejects.toThrow();
      await expect.poll(() => erl("persistent_term:get(ended)"), { timeout: 10_000 }).toBe(reason);
    });

    it("are not started with a link to a parent that has exited", async () => {
      const [parent, watcher] = [table.spawn(), table.spawn()];
      parent.exit();
      const send = (text: string, as: Process) =>
        table.spawnOn(BEAM, "erlang", "send", [watcher.pid, atom(text)], { as, link: true });
      await expect(send("orphan", parent)).rejects.toMatchObject({ code: "PROCESS_DEAD" });
      await send("child", watcher);
      expect(await watcher.receive({ timeoutMs: 5000 })).toBe(atom("child"));
      watcher.exit();
    });

    it("exit with undef when the function does not exist", async () => {
      const down = await new Promise<Down>((resolve, reject) => {
        table.spawnOn(BEAM, "no", "such", [1], { monitor: resolve }).catch(reject);
      });
      expect(inspectTerm(down.reason)).toContain("undef");
    });

    it("have our group leader", async () => {
      const self = table.spawn();
      const echo = "fun(To) -> To ! {leader, node(group_leader())} end";
      await erl(`persistent_term:put(echo, ${echo})`);
      await table.spawnOn(
        BEAM,
        "erlang",
        "apply",
        [await table.erpc.call(BEAM, "persistent_term", "get", [atom("echo")]), [self.pid]],
        { as: self },
      );
      expect(await self.receive({ timeoutMs: 5000 })).toEqual(tuple(atom("leader"), atom(JS)));
      self.exit();
    });

    it("are refused when the node disconnects", async () => {
      await expect(table.spawnOn("missing@127.0.0.1", "timer", "sleep", [1])).rejects.toMatchObject({
        code: "NODE_NOT_REGISTERED",
      });
    });
  });
});
