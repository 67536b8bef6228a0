// Every shape that the form and the list of dangerous requests tell apart, each next to the nearest
// shapes that must count as something else.
import { atom } from "@isthmus/etf";
import { describe, expect, it } from "vitest";
import { rexCall, spawnedCall } from "../../src/policy/call-shape.ts";
import {
  countsChildren,
  isDangerous,
  isDangerousPayload,
  isSocketMessage,
  replyAddress,
} from "../../src/policy/dangerous-requests.ts";
import { OPERATIONS } from "../../src/policy/operation.ts";
import { operationOf } from "./operation-of.ts";
import { PID, written } from "./written-terms.ts";

const ofMessage = (text: string) => operationOf(written(text));
const ofPayload = (text: string) =>
  isSocketMessage(written(text)) ? "never" : operationOf(written(text), "subscriber");

const WRAPPERS = {
  call: (request: string) => `{'$gen_call', from, ${request}}`,
  cast: (request: string) => `{'$gen_cast', ${request}}`,
  pair: (request: string) => `{pid, ${request}}`,
  event: (request: string) => `{pid, from, ${request}}`,
  forged: (request: string) => `{pid, {a, b}, ${request}}`,
};
const CALL = "call";
const GEN = "call cast";
const PLAIN = "call pair event forged";
const ALL = "call cast pair event forged";

/** The requests that OTP's and Elixir's servers act on, and the wrappers in which each of them does that. */
const REQUESTS: [wrappers: string, requests: string[]][] = [
  [
    CALL,
    [
      "{start_child, a}",
      "{terminate_child, a}",
      "{restart_child, a}",
      "{delete_child, a}",
      "{which_child, a}",
    ],
  ],
  [CALL, ["{get_childspec, a}", "which_children", "{start_task, a, b, c}"]],
  [PLAIN, ["{add_handler, a, b}", "{add_sup_handler, a, b, c}", "{delete_handler, a, b}"]],
  [PLAIN, ["{swap_handler, a, b, c, d}", "{swap_sup_handler, a, b, c, d, e}"]],
  ["forged", ["{sync_notify, a}", "{call, a, b}", "which_handlers", "get_modules", "stop"]],
  [GEN, ["{get, export}", "{update, lambda}", "{get_and_update, {m, f, []}}", "{cast, export}"]],
  [
    ALL,
    ["{apply, m, f, []}", "{call, m, f, [1], pid}", "{block_call, m, f, [], pid}", "{cast, m, f, [], pid}"],
  ],
  [PLAIN, ["{sbcast, a, b}", "{apply_interval, a, b, c, d}"]],
  [ALL, ["{send, rex, a}", "{send, {rex, 'n@h'}, a}"]],
  [GEN, ["{call, m, f, []}", "{cast, m, f, []}"]],
  [CALL, ["{registrar, lambda}", "{spawn, m, f, [], pid}", "{spawn_link, pid, m, f, []}"]],
  [CALL, ["{spawn_opt, m, f, [], a, b, c}", "{apply_interval, a}", "{apply_repeatedly, a}"]],
  [PLAIN, ["{apply_once, a}"]],
  [
    CALL,
    [
      "{load_application, a}",
      "{unload_application, a}",
      "{stop_application, a}",
      "{start_application, a, b}",
    ],
  ],
  [
    CALL,
    [
      "{permit_application, a, b}",
      "{change_application_data, a, b}",
      "{unpack_release, a}",
      "{make_permanent, a}",
    ],
  ],
  [
    CALL,
    [
      "{check_install_release, a, b}",
      "{reboot_old_release, a, b}",
      "{set_unpacked, a, b}",
      "{install_file, a, b}",
    ],
  ],
  [CALL, ["{install_release, a, b, c}", "{add_handler, a, b, c}", "{change_config, a, b, c}"]],
  [CALL, ["{get_cookie, a}", "{set_our_cookie, a}", "{set_cookie, a, b}", "get_our_cookie"]],
  // An application's own requests with the same names.
  [
    "",
    [
      "{start_child, a, b}",
      "start_child",
      "{get, a}",
      "{get, {m, f}}",
      "{get, {m, f, [], a}}",
      "{get, {m, f, 1}}",
    ],
  ],
  ["", ["{apply, 1, f, []}", "{send, orders, a}", "{send, 1, a}", "{send, {rex, a, b}, a}", "{1, a}", "''"]],
];

it("a forged caller is dangerous even without the form, but a real one is not", () => {
  const verdicts = ["{rex, '$gen_cast'}", "a", "from"].map((from) =>
    isDangerous(written(`{'$gen_other', ${from}, a}`), false),
  );
  expect(verdicts).toEqual([true, true, false]);
});

it.each(REQUESTS)("in the wrappers '%s', these requests count as spawn: %j", (wrappers, requests) => {
  for (const request of requests) {
    const spawning = Object.keys(WRAPPERS).filter((name) =>
      isDangerous(written(WRAPPERS[name](request)), false),
    );
    expect(spawning.join(" "), request).toBe(wrappers);
  }
});

it.each(["{delete_child, 7}", "{load_application, a}", "which_children", "{apply_once, a}"])(
  "the cast %s counts as spawn from or to an untrusted cluster, also in a broadcast",
  (request) => {
    const cast = written(WRAPPERS.cast(request));
    expect([isDangerous(cast, true), isDangerousPayload(cast, 0, true)]).toEqual([true, true]);
    expect([isDangerous(cast, false), isDangerousPayload(cast, 0, false)]).toEqual([false, false]);
  },
);

// A subscriber is never one of OTP's own servers, so less is dangerous in the payload of a broadcast.
it.each([
  // term, as a message, as a payload
  ["hello", "info", "info"],
  ["{code_server}", "info", "info"],
  ...["code_server", "init", "heart", "mnesia_locker", "mnesia_tm", "mnesia_controller", "mnesia_down"].map(
    (name) => [`{${name}, a}`, "spawn", "info"],
  ),
  ["{code_call, pid, a}", "spawn", "info"],
  ["{code_call, pid}", "info", "info"],
  ["{nodedown, 'n@h'}", "exit", "exit"],
  ["{nodeup, 'n@h', []}", "exit", "exit"],
  ["{nodedown, 'n@h', a, b}", "info", "info"],
  ["{'EXIT', pid, a}", "exit", "exit"],
  ["{'DOWN', ref, process, pid, a}", "exit", "exit"],
  ["{'DOWN', ref, process, pid, a, b}", "info", "info"],
  ["{down, ref, process, pid, a}", "info", "info"],
  ["{system, from, get_state}", "system", "system"],
  ["{io_request, pid, ref, a}", "io", "io"],
  ["{file_request, pid, ref, a}", "io", "io"],
  ["{io_request, rex, ref, a}", "spawn", "spawn"],
  ["{io_request, pid, ref, a, b}", "info", "info"],
  ["{other, pid, ref, a}", "info", "info"],
  ["{io_reply, ref, ok}", "reply", "reply"],
  ["{file_reply, ref, ok}", "reply", "reply"],
  ["{ref, ok}", "reply", "reply"],
  ["{rex, ok}", "reply", "info"],
  ["{a, b}", "info", "info"],
  ["{'$gen_cast', a}", "cast", "cast"],
  ["{'$gen_cast', {get, export}}", "spawn", "spawn"],
  ["{pid, {apply, m, f, []}}", "spawn", "info"],
  ["{'$gen_call', from, a}", "call", "call"],
  ["{'$gen_call', from, which_children}", "spawn", "spawn"],
  ["{'$gen_call', {rex, '$gen_cast'}, a}", "spawn", "spawn"],
  ["{'$gen_call', a, b}", "spawn", "spawn"],
  ["{'$gen_sync_event', a, b}", "spawn", "spawn"],
  ["{'$gen_sync_event', from, b}", "spawn", "spawn"],
  ["{a, b, c}", "info", "info"],
  ["{a, from, c}", "info", "info"],
  ["{a, b, stop}", "info", "info"],
  ["{1, b, c}", "info", "info"],
  ["{pid, b, c}", "info", "info"],
  ["{pid, from, c}", "call", "call"],
  ["{pid, {a, b}, c}", "call", "info"],
  ["{pid, from, {sbcast, a, b}}", "spawn", "call"],
  ["{pid, from, {add_handler, a, b}}", "spawn", "spawn"],
  ["{pid, from, {add_sup_handler, a, b, c}}", "spawn", "spawn"],
  ["{pid, from, {swap_handler, a, b, c, d}}", "spawn", "spawn"],
  ["{pid, from, {swap_sup_handler, a, b, c, d, e}}", "spawn", "spawn"],
  ["{pid, from, {delete_handler, a, b}}", "spawn", "spawn"],
  ['{forward_to_local, <<"t">>, hello, m}', "info", "info"],
  [`{forward_to_local, <<"t">>, {'$gen_cast', a}, m}`, "info", "info"],
  [`{forward_to_local, <<"t">>, {'$gen_cast', a}, m, n}`, "info", "info"],
  [`{other, <<"t">>, {'$gen_cast', a}, m}`, "info", "info"],
  ["#{a => b}", "info", "info"],
  ["#{'__struct__' => 'Elixir.Phoenix.Socket.Message'}", "info", "never"],
  ["#{a => b, '__struct__' => 'Elixir.Phoenix.Socket.Reply'}", "info", "never"],
])("%s counts as %s, and in a broadcast as %s", (text, message, payload) => {
  expect([ofMessage(text), ofPayload(text)]).toEqual([message, payload]);
  expect(isSocketMessage(written(text))).toBe(payload === "never");
});

it("finds the process that would get the answer, unless it is a proxy pid", () => {
  const address = (text: string, self = "bridge@h") => replyAddress(written(text), atom(self));
  for (const text of ["{pid, a}", "{'$gen_call', from, a}"]) {
    expect(address(text)).toEqual(PID);
    expect(address(text, "a1@h")).toBeUndefined();
  }
  for (const text of ["pid", "{pid}", "{a, pid, b}", "{a, {pid, b, c}, d}", "{a, from, b, c}"])
    expect(address(text), text).toBeUndefined();
});

describe("the function that would run", () => {
  const shown = (call) => call && `${OPERATIONS[call.operation]} ${call.mfa}`;

  it.each([
    ["erpc:execute_call/4", "[ref, m, f, [1]]", "call m:f/1"],
    ["erpc:execute_cast/3", "[m, f, []]", "cast m:f/0"],
    ["erpc:execute_call/3", "[m, f, []]", "spawn erpc:execute_call/3"],
    ["erpc:execute_cast/4", "[ref, m, f, []]", "spawn erpc:execute_cast/4"],
    ["erpc:other/4", "[ref, m, f, []]", "spawn erpc:other/4"],
    ["erpc:other/3", "[m, f, []]", "spawn erpc:other/3"],
    ["mine:execute_call/4", "[ref, m, f, []]", "spawn mine:execute_call/4"],
    ["mine:execute_cast/3", "[m, f, []]", "spawn mine:execute_cast/3"],
    ["erpc:execute_cast/3", "[m, f, [], a]", undefined],
    ["erpc:execute_cast/3", '"abc"', undefined],
    ["erpc:execute_cast/3", "[1, f, []]", undefined],
    ["erpc:execute_cast/3", "[m, 1, []]", undefined],
    ["erpc:execute_cast/3", "[m, f, a]", undefined],
    ["erpc:execute_cast/3", `[m, f, [${Array(255).fill("a")}]]`, "cast m:f/255"],
    ["erpc:execute_cast/3", `[m, f, [${Array(256).fill("a")}]]`, undefined],
    ["m:f/2", "[a]", undefined],
  ])("for a spawn of %s", (mfa, args, expected) => {
    const [module, name, arity] = mfa.split(/[:/]/);
    const call = spawnedCall(written(args), atom(module), atom(name), Number(arity));
    expect(shown(call)).toBe(expected);
    expect(call?.leaderAt ?? -1).toBe(-1);
  });

  it.each([
    ["{'$gen_call', from, {call, m, f, [], pid}}", "call m:f/0"],
    ["{'$gen_call', from, {block_call, m, f, [], pid}}", "call m:f/0"],
    ["{pid, {call, m, f, [], pid}}", "call m:f/0"],
    ["{'$gen_cast', {cast, m, f, [], pid}}", "cast m:f/0"],
    ["{'$gen_cast', {call, m, f, [], pid}}", undefined],
    ["{'$gen_cast', from, {cast, m, f, [], pid}}", undefined],
    ["{'$gen_call', from, {cast, m, f, [], pid}}", undefined],
    ["{'$gen_call', from, {1, m, f, [], pid}}", undefined],
    ["{'$gen_call', from, {call, m, f, []}}", undefined],
    ["{'$gen_call', from, {call, 1, f, [], pid}}", undefined],
    ["{'$gen_call', {rex, a}, {call, m, f, [], pid}}", undefined],
    ["{'$gen_call', {call, m, f, [], pid}, a, b}", undefined],
    ["{other, from, {call, m, f, [], pid}}", undefined],
    ["{rex, {call, m, f, [], pid}}", undefined],
  ])("for the message %s to rex", (text, expected) => {
    expect(shown(rexCall(written(text)))).toBe(expected);
  });
});

it.each(["{huge, a}", "#{a => huge, '__struct__' => a}"])(
  "the payload %s, which is too large to judge, counts as the worst that it could be",
  (text) => {
    expect(ofPayload(text)).toBe(text.startsWith("#") ? "never" : "spawn");
  },
);

it.each([
  ["{'$gen_call', from, count_children}", true],
  ["{'$gen_call', from, hello}", false],
  ["{'$gen_call', from, {count_children}}", false],
  ["{'$gen_call', {rex, a}, count_children}", false],
  ["{'$gen_call', from, count_children, a}", false],
  ["{system, from, count_children}", false],
])("for %s, it is %s that it only counts a supervisor's children", (text, expected) => {
  expect(countsChildren(written(text))).toBe(expected);
});
