// A route gives no more than it says.
import { expect, it } from "vitest";
import { atom, elements, int, list, NIL, ref, split, tuple } from "../support/raw-peer.ts";
import { BRIDGE, CLOSED, eachArena, ORDERS, oldAndNew } from "./arena.ts";

const WAITING =
  "[One || One <- processes(), process_info(One, current_function) =:= {current_function, {isthmus_exported, wait, 0}}]";
const options = { names: ["app_*", "app_exact"], functions: ["isthmus_exported:*"] };

eachArena({ ...oldAndNew(options), "with closed pids": { ...options, ...CLOSED } }, (arena) => {
  it("a supervisor's pid, which crosses with the answer to count_children, is useless", async () => {
    const { target } = arena();
    await target.eval("isthmus_exported:supervisor(app_repo)");
    const peer = await arena().raw();
    const [me, tag] = [peer.pid(1), ref(peer.name, peer.creation, [7, 7, 7])];
    const call = (request: string) => tuple(atom("$gen_call"), tuple(me, tag), atom(request));
    peer.send(tuple(int(6), me, atom(""), atom("app_repo")), call("count_children"));
    const sender = elements(split(await peer.take((frame) => frame.includes(tag))).control)[1]!;
    await arena().refuses(() => peer.send(tuple(int(22), me, sender), call("hello")));
    await arena().refuses(() =>
      peer.send(tuple(int(22), me, sender), tuple(atom("$gen_cast"), atom("hello"))),
    );
    expect(await target.eval("is_pid(whereis(app_repo))")).toBe("true");
  });
});

eachArena(oldAndNew(options), (arena) => {
  const attacker = (code: string) => arena().attacker.eval(code);
  const target = (code: string) => arena().target.eval(code);
  const call = (name: string, request: string) =>
    attacker(
      `(fun({'EXIT', {Why, _}}) -> Why; (_) -> answered end)(catch gen_server:call({${name}, ${BRIDGE}}, ${request}))`,
    );

  it("a pattern skips a supervisor, whatever its name, and an exact name does not", async () => {
    await target(
      "[isthmus_exported:supervisor(Name) || Name <- [app_repo, app_exact]], isthmus_probe:orders(app_orders)",
    );
    expect(await arena().refuses(() => call("app_repo", "hello"))).toBe("noproc");
    expect(await call("app_orders", "{add, 1, 2}")).toBe("answered");
    expect(await call("app_repo", "count_children")).toBe("answered");
    expect(await call("app_exact", "count_children")).toBe("answered");
    expect(await target("is_pid(whereis(app_repo))")).toBe("true");
  });

  it("a pattern skips a supervisor that starts after its name was first used", async () => {
    expect(await call("app_late", "hello")).toBe("noproc");
    await target("timer:sleep(100), isthmus_exported:supervisor(app_late)");
    expect(await arena().refuses(() => call("app_late", "hello"))).toBe("noproc");
    expect(await target("is_pid(whereis(app_late))")).toBe("true");
  });

  it.each([
    "execute_cast, [isthmus_exported, wait, []]",
    "execute_call, [make_ref(), isthmus_exported, wait, []]",
  ])("a caller cannot kill its function through a link: %s", async (request) => {
    await attacker(
      `isthmus_probe:run(sink, fun() -> spawn_request(${BRIDGE}, erpc, ${request}, [link, {reply, no}]) end)`,
    );
    await expect.poll(() => target(`[process_info(Each, links) || Each <- ${WAITING}]`)).toBe("[{links,[]}]");
    await target(`[Each ! stop || Each <- ${WAITING}]`);
    await expect.poll(() => target(WAITING)).toBe("[]");
  });
});

eachArena(oldAndNew({ ...options, bridge: { limits: { maxRelations: 80 } } }), (arena, { trunk }) => {
  it("reconnecting does not reset a node's share of max_relations", async () => {
    const { attacker, target } = arena();
    for (let round = 0; round < 3; round++) {
      const peer = await arena().raw({ name: "again@127.0.0.1" });
      // These are calls for which nobody waits. Casts would wait for room instead of being refused.
      await arena().refuses(() => {
        for (let i = 1; i <= 30; i++) {
          const [id, function_] = [
            ref(peer.name, peer.creation, [i, round, 0]),
            tuple(atom("erpc"), atom("execute_call"), int(4)),
          ];
          peer.send(
            tuple(int(29), id, peer.pid(1), peer.pid(1), function_, NIL),
            list([id, atom("isthmus_exported"), atom("wait"), NIL]),
          );
        }
      });
      await attacker.eval(`gen_server:call(${ORDERS}, {add, 1, 2})`);
      await peer.end();
    }
    const running = Number(await target.eval(`length(${WAITING})`));
    await target.eval(`[Each ! stop || Each <- ${WAITING}], ok`);
    expect(running).toBeGreaterThan(0);
    // The site that runs the functions sees all nodes of the other site as one, which may use the whole
    // limit.
    expect(running).toBeLessThanOrEqual(trunk ? 80 : 20);
  });
});
