// A name is what its owner says. Names of processes are exported for what they are for, and names of nodes
// prove nothing.
import { request } from "node:http";
import { describe, expect, it } from "vitest";
import { startAdmin } from "../../packages/isthmus/src/admin/server.ts";
import { atom, int, pid, tuple } from "../support/raw-peer.ts";
import { type ArenaOptions, BRIDGE, call, eachArena } from "./arena.ts";

const OWN = "#{id => own, start => {application, set_env, [kernel, owned, yes]}}";
const TEAM = `{team_sup, ${BRIDGE}}`;
const EVENTS = `{team_events, ${BRIDGE}}`;
/** An ordinary supervisor, and an event manager. */
const TEAMS = `whereis(team_sup) =:= undefined andalso begin
  {ok, Sup} = supervisor:start_link({local, team_sup}, kernel, safe), unlink(Sup),
  {ok, Events} = gen_event:start({local, team_events}) end, ok`;

eachArena(
  {
    "a route by pattern": { names: ["team_*"] },
    "a route by pattern, OTP 25": { otp: 25, names: ["team_*"] },
    "a route by pattern, OTP 29": { otp: 29, names: ["team_*"] },
    "a route by name": { names: ["team_sup", "team_events"] },
  },
  (arena) => {
    const attacker = (code: string) => arena().attacker.eval(code);

    it.each([
      ["a supervisor starts no function as a child", `supervisor:start_child(${TEAM}, ${OWN})`],
      [
        "nor in the old form",
        `supervisor:start_child(${TEAM}, {own, {application, set_env, [kernel, owned, yes]}, permanent, 5000, worker, []})`,
      ],
      [
        "nor one for a task",
        `gen_server:call(${TEAM}, {start_task, [{application, set_env, [kernel, owned, yes]}], temporary, 5000})`,
      ],
      ["it stops no child", `supervisor:terminate_child(${TEAM}, own)`],
      [
        "an event manager gets no handler",
        `gen_event:add_handler(${EVENTS}, application, [kernel, owned, yes])`,
      ],
      [
        "nor one with a supervisor",
        `gen_event:add_sup_handler(${EVENTS}, application, [kernel, owned, yes])`,
      ],
      [
        "nor one in the place of another",
        `gen_event:swap_handler(${EVENTS}, {x, y}, {application, [kernel, owned, yes]})`,
      ],
      ["a server is not stopped", `gen_server:stop(${TEAM}, kill, 2000)`],
    ])("%s", async (_what, attempt) => {
      await arena().target.eval(TEAMS);
      expect(await arena().refuses(() => attacker(`catch ${attempt}`))).toMatch(/noproc/);
      expect(
        await arena().target.eval("is_pid(whereis(team_sup)) andalso is_pid(whereis(team_events))"),
      ).toBe("true");
    });

    it("what they are asked is answered", async () => {
      await arena().target.eval(TEAMS);
      expect(
        await attacker(`{length(supervisor:count_children(${TEAM})), gen_event:which_handlers(${EVENTS})}`),
      ).toBe("{4,[]}");
      expect(await attacker(`gen_event:notify(${EVENTS}, hello)`)).toBe("ok");
    });
  },
);

const spawning: ArenaOptions = {
  names: ["team_sup", "team_events"],
  policy: [{ action: "allow", names: ["team_sup"], operations: ["call", "monitor", "spawn"] }],
};
eachArena({ "a rule that allows spawn": spawning }, (arena) => {
  it("lets a supervisor start children", async () => {
    await arena().target.eval(TEAMS);
    const child = "#{id => child, start => {gen_event, start_link, []}}";
    const started = await arena().attacker.eval(
      `{ok, Child} = supervisor:start_child(${TEAM}, ${child}), gen_event:which_handlers(Child)`,
    );
    expect(started).toBe("[]");
    expect(await arena().target.eval("length(supervisor:which_children(team_sup))")).toBe("1");
  });
});

const onlyAdmins: ArenaOptions = {
  policy: [
    { action: "allow", names: ["sink"], fromNodes: ["admin@*"], operations: ["system", "info"] },
    { action: "deny", names: ["sink"], fromNodes: ["raw*"] },
  ],
};
eachArena({ "the name of a node": onlyAdmins }, (arena) => {
  const received = () =>
    arena().target.eval(
      "(fun() -> Got = isthmus_probe:collected(sink, 1, 10000), isthmus_probe:forget(sink), Got end)()",
    );

  it("is that of the connection, whatever a message says about its sender", async () => {
    const peer = await arena().raw();
    const { answer: sink } = await call(peer, tuple(atom("whereis"), atom("sink")));
    for (const name of ["admin@127.0.0.1", "a1@127.0.0.1", "b1@127.0.0.1", "bridge@127.0.0.1"]) {
      const sender = pid(name, 1, 0, peer.creation);
      peer.send(tuple(int(6), sender, atom(""), atom("sink")), atom("refused"));
      peer.send(
        tuple(int(6), sender, atom(""), atom("sink")),
        tuple(atom("system"), tuple(sender, int(1)), atom("refused")),
      );
    }
    peer.send(tuple(int(22), peer.pid(1), sink), atom("last"));
    expect(await received()).toBe("[last]");
  });

  it("of a node of the other cluster gives no access to what is that node's", async () => {
    const peer = await arena().raw({ name: "b1@127.0.0.1" });
    const { answer, from } = await call(peer, tuple(atom("echo"), peer.pid(7)));
    expect(answer.equals(peer.pid(7))).toBe(true);
    expect(from.toString("latin1")).toContain("bridge@127.0.0.1");
    await peer.end();
  });

  it("of the bridge is taken", async () => {
    await expect(arena().raw({ name: BRIDGE.slice(1, -1) })).rejects.toThrow();
  });

  it("that is strange harms no one", async () => {
    for (const name of [
      "x@y z",
      `${"n".repeat(240)}@127.0.0.1`,
      "é@127.0.0.1",
      "a@b@c",
      "@",
      "x@",
      "",
      "..@/etc",
    ]) {
      const peer = await arena()
        .raw({ name })
        .catch(() => undefined);
      await (peer && call(peer, tuple(atom("echo"), peer.pid(7))).catch(() => undefined));
      await peer?.end();
    }
  });
});

describe("the administration", () => {
  it("answers those who ask it by its address, not web pages that found a name for it", async () => {
    const ignore = (): void => undefined;
    const admin = await startAdmin({
      host: "127.0.0.1",
      port: 0,
      logger: { debug: ignore, info: ignore, warn: ignore, error: ignore },
      status: () => ({ secret: "of the bridge" }) as never,
      readiness: () => ({ ready: true }) as never,
    });
    const ask = (host: string): Promise<number> =>
      new Promise((resolve, reject) => {
        const headers = { host, connection: "close" };
        request({ host: "127.0.0.1", port: admin.port, path: "/status", headers }, (response) => {
          response.resume();
          resolve(response.statusCode!);
        })
          .on("error", reject)
          .end();
      });
    try {
      expect(await ask(`127.0.0.1:${admin.port}`)).toBe(200);
      expect(await ask(`localhost:${admin.port}`)).toBe(200);
      expect(await ask("shop.example")).toBeGreaterThanOrEqual(400);
    } finally {
      await admin.close();
    }
  });
});
