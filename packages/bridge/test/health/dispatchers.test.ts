import { parseTerm } from "@isthmus/etf";
import { expect, it } from "vitest";
import { FakeClock } from "../../../../test/support/fake-clock.ts";
import { Dispatchers } from "../../src/health/dispatchers.ts";
import { Rounds } from "../../src/health/rounds.ts";

it.each([
  ["Elixir.Shop.Dispatcher", 12],
  ["Elixir.Phoenix.Channel.Server", 1],
])("looks for a missing %s %i times a minute, and notices its deployment", async (module, times) => {
  const clock = new FakeClock();
  const rounds = new Rounds(clock);
  const answers = { ensure_loaded: "{error, nofile}", get_module_info: "[{dispatch, 3}]" };
  let questions = 0;
  const watcher = {
    connection: { isBeam: true },
    runsOtp: async () => true,
    every: rounds.every.bind(rounds),
    ask: async (_: string, name: keyof typeof answers) => {
      questions++;
      return { kind: "value", value: parseTerm(answers[name]) };
    },
  };
  const waitSeconds = async (seconds: number) => {
    for (let second = 0; second < seconds; second++) {
      clock.advance(1000);
      await new Promise(setImmediate);
    }
  };

  const dispatchers = new Dispatchers(watcher, clock);
  dispatchers.ask(module);
  await waitSeconds(1);
  questions = 0;
  await waitSeconds(60);
  expect([dispatchers.lacks(module), questions]).toEqual([true, times]);

  answers.ensure_loaded = "{module, m}";
  await waitSeconds(60 / times);
  expect(dispatchers.lacks(module)).toBe(false);
});
