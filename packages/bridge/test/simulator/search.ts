// Plays written scenarios, or searches all short ones for a violation. run.mjs bundles this file, and
// documents the arguments.
import { parseArgs } from "node:util";
import type { Violation } from "./history.ts";
import { onCrash, print, setUp } from "./set-up.ts";
import { Stage } from "./stage.ts";
import { readScenario, readSetting, readStep, type Scenario, sequences, writeScenario } from "./steps.ts";

/** After this many scenarios, a bridge must show that it has kept nothing, and is replaced. */
const SCENARIOS_PER_BRIDGE = 500;
/** One bug fails many scenarios, and shrinking each of them would take long. */
const MAX_FAILURES = 5;

const { values } = parseArgs({
  options: {
    play: { type: "string", multiple: true },
    search: { type: "string" },
    with: { type: "string", default: "" },
    wide: { type: "boolean" },
    trace: { type: "boolean" },
  },
});

let stage: Stage;
setUp(values.trace === true);
onCrash((error) => stage.world.history.violate("no crash", error.stack));

async function open(setting: readonly string[]): Promise<void> {
  stage = new Stage(setting);
  await stage.open();
}

/** Plays a scenario on a bridge of its own. */
async function playAlone({ setting, steps }: Scenario): Promise<{ seen: string; found: Violation[] }> {
  await open(setting);
  const found = await stage.play(steps);
  const seen = stage.seen();
  const left = await stage.close(found.length === 0);
  return { seen, found: found.length > 0 ? found : left };
}

/** Leaves out steps and fates for as long as the scenario still violates the rule. */
async function shrink({ setting, steps }: Scenario, rule: string): Promise<Scenario> {
  for (const [i, { text, fate }] of steps.entries()) {
    const plain = fate === undefined ? [] : [steps.with(i, readStep(text.split(", ")[0]))];
    for (const smaller of [steps.toSpliced(i, 1), ...plain].map((steps) => ({ setting, steps })))
      if ((await playAlone(smaller)).found.some((one) => one.rule === rule)) return shrink(smaller, rule);
  }
  return { setting, steps };
}

/**
 * Finds the scenario that has caused a violation on a shared bridge. That is usually the last one, but a leak
 * is noticed only later.
 * @returns the line to print
 */
async function explain(played: readonly Scenario[], { rule, text }: Violation): Promise<string> {
  for (const scenario of played.toReversed()) {
    const [own] = (await playAlone(scenario)).found;
    if (own !== undefined)
      return `"${writeScenario(await shrink(scenario, own.rule))}" violates "${own.rule}"`;
  }
  return `"${writeScenario(played.at(-1))}" violates "${rule}", but only after the scenarios before it: ${text}`;
}

async function search(most: number, setting: readonly string[]): Promise<number> {
  const failures: string[] = [];
  let played: Scenario[] = [];
  let count = 0;
  const finish = async (found: Violation[]): Promise<void> => {
    const [violation] = [...found, ...(await stage.close(found.length === 0))];
    if (violation !== undefined) failures.push(await explain(played, violation));
    played = [];
  };
  for (let length = 1; length <= most; length++)
    for (const steps of sequences(length, setting, values.wide === true)) {
      if (failures.length === MAX_FAILURES) break;
      if (played.length === 0) await open(setting);
      played.push({ setting, steps });
      count++;
      const found = await stage.play(steps);
      if (found.length > 0 || stage.isSpent || played.length === SCENARIOS_PER_BRIDGE) await finish(found);
      else await stage.clear();
    }
  if (played.length > 0) await finish([]);
  for (const line of new Set(failures)) print(line);
  print(`${count} scenarios, ${failures.length} with a violation`);
  return failures.length;
}

/** Prints one line for each scenario, with its violations or else with what the processes have seen. */
async function play(scenarios: readonly Scenario[]): Promise<number> {
  let failed = 0;
  for (const scenario of scenarios) {
    const { seen, found } = await playAlone(scenario);
    const violations = found.map(({ rule, text }) => `violates "${rule}": ${text}`);
    print(`${writeScenario(scenario)} => ${violations.join("; ") || seen}`);
    if (found.length > 0) failed++;
  }
  return failed;
}

const failed = await (values.play
  ? play(values.play.map(readScenario))
  : search(Number(values.search), readSetting(values.with)));
process.exitCode = failed === 0 ? 0 : 1;
