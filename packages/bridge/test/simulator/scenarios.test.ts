import { expect, it } from "vitest";
import { simulate } from "./simulate.ts";

/**
 * Scenarios that once broke a guarantee, or that show an exception to one. The checker judges each of them.
 * What the processes see is written down too, so that a scenario cannot stop reaching its race unnoticed.
 */
const SCENARIOS = {
  // A refusal is sent at once, except that `noconnection` comes after the last messages of a node that has
  // gone.
  "server sends, waits; caller monitors name, is refused":
    "caller's monitor ends: system_limit; caller gets a message",
  "server sends, waits; server's node halts; caller monitors pid":
    "caller gets a message; caller's monitor ends: noconnection",
  "server sends, waits; server's node halts; caller links":
    "caller gets a message; caller's link ends: noconnection",
  // A call's monitor and its request each fail, and both DOWNs must wait.
  "server sends, waits; server's node halts; caller calls pid":
    "caller gets a message; caller's call ends: noconnection",
  "server sends, waits; caller calls pid, waits; server's node halts; newest goes on":
    "caller gets a message; caller's call ends: noconnection",
  // A halting node's connections close one by one, and the open one can still bring signals.
  "mirrors: server sends, waits; server's node disconnects from the mirror; server calls; server's node halts unnoticed by the bridge; caller calls pid":
    "caller gets a message; caller's call ends: noconnection",
  // The `:flush` example, when the monitor is refused and another node answers the call.
  "balanced: server sends, waits; caller monitors name, is refused; caller casts, is refused; caller calls":
    "caller's monitor ends: system_limit; caller's call ends: answered; caller gets a message",
  // The caller stays with its node until the DOWN has been sent. Another node's answer would hide that the
  // cast was lost.
  "balanced: caller calls; server sends, waits; caller monitors name, waits; caller casts; server's node halts; newest goes on; caller calls":
    "caller's call ends: answered; caller gets a message; caller's monitor ends: noconnection; caller's call ends: noconnection",
  // The DOWN for a name waits for the messages of every process on that node, and the server's later message
  // must not overtake it.
  "caller monitors name; bystander sends, waits; caller casts, is refused; server sends":
    "caller gets a message; caller's monitor ends: system_limit; caller gets a message",
  // A drop breaks the receiver's link too.
  "server links; caller sends to pid, is refused; caller sends to pid":
    "server's link ends: system_limit; server gets a message",
  // A message is lost after it has waited. A DOWN or exit signal that was queued meanwhile moves up to its
  // place.
  "caller monitors pid; server sends, waits; server sends; server exits; oldest is dropped":
    "caller's monitor ends: system_limit; caller gets a message",
  "caller monitors name; server sends, waits; server sends; server sends, is refused; oldest is dropped":
    "caller's monitor ends: system_limit; caller gets a message",
  "mirrors: caller links; server sends, waits; server sends; caller sends to pid, is refused; oldest is dropped":
    "caller's link ends: system_limit; caller gets a message",
  "sites: caller monitors pid; server sends, waits; server sends; server's node disconnects; oldest is dropped":
    "caller's monitor ends: system_limit; caller gets a message",
  // The same holds for the second exit signal of a link that the sender has made.
  "trusted: caller links, waits; server links; oldest goes on; server sends, waits; server sends; caller sends to pid, is refused; oldest is dropped":
    "server's link ends: system_limit; caller's link ends: system_limit; caller gets a message",
  // The DOWN of a call to a name stays behind the answer, because another process may have lost the message.
  "bystander sends, waits; caller calls, answer waits; server exits; oldest is dropped":
    "caller's call ends: answered",
  // Both processes link, and a drop breaks the first link while the second request waits.
  "trusted: caller links, waits; server links; server sends, is refused":
    "caller's link ends: system_limit; server's link ends: system_limit",
  "caller links, waits; server links; server sends, is refused":
    "caller's link ends: system_limit; server's link ends: system_limit",
  // The restarted node gets the request without its monitor. Its answer must still wait for the DOWN that
  // reports the lost cast.
  "caller monitors name; server sends, waits; caller casts, is refused; caller calls, request waits; server's node restarts; newest goes on":
    "caller gets a message; caller's monitor ends: system_limit; caller's call ends: noconnection",
  // This is an exception. The mirror has closed its connection, so only the caller's node can fire the
  // monitor.
  "trusted: caller's node notices closing late; caller monitors pid, waits; caller sends too much to pid; caller calls pid; server's node disconnects":
    "caller's call ends: answered; caller's monitor ends: noconnection",
  // The answer is dropped at a mirror whose connection still belongs to the node's earlier run.
  "mirrors: server's node restarts unnoticed by mirrors; server calls": "server's call ends: noconnection",
  // The process starts on the restarted node, so its signals cannot be kept in order with those of the old
  // mirror.
  "mirrors: server sends, waits; server's node restarts; caller spawns":
    "caller's spawn ends: noconnection; caller gets a message; caller gets a message",
  // The other site's bridge must not be left with a monitor of `rex`.
  "sites: caller calls rex, waits at shop; caller's node disconnects": "caller's call ends: noconnection",
  // The monitor has taken the bridge's own node, and the answer arrives at the mirror.
  "caller calls, request waits; mirrors start; oldest goes on, answer is refused":
    "caller's call ends: system_limit",
  // A monitor from before the mirror started must still report what the mirror's connection loses.
  "caller monitors name; mirrors start; caller casts; mirror's connection is cut; caller casts":
    "server gets a message; caller's monitor ends: noconnection",
  // The answer would go to a mirror that the server's node cannot reach.
  "caller calls, request waits; mirrors start; mirror cannot connect; oldest goes on":
    "caller's call ends: noconnection",
};

it("the written scenarios keep the guarantees", async () => {
  const output = await simulate(...Object.keys(SCENARIOS).flatMap((scenario) => ["--play", scenario]));
  const lines = Object.entries(SCENARIOS).map(([scenario, seen]) => `${scenario} => ${seen}`);
  expect(output.trimEnd().split("\n")).toEqual(lines);
});

it("all scenarios of up to three steps keep the guarantees", {
  tags: ["long"],
  timeout: 600_000,
}, async () => {
  expect(await simulate("--search", 3)).toMatch(/^\d{5} scenarios, 0 with a violation\n$/);
});

it("a misspelled step is an error, so that no scenario tests less than it says", {
  tags: ["long"],
}, async () => {
  expect(await simulate("--play", "caller casts, wait")).toContain('"caller casts, wait" is not a step.');
});
