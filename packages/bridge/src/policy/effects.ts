import { functionName, registeredName } from "@isthmus/wire";
import { functionPattern } from "../plan/mfa.ts";
import type { PolicyRule } from "../plan/options.ts";

/** Reports what a key of a rule gives away: the rest of a sentence that starts with the key. */
export type ReportEffect = (key: keyof PolicyRule, at: number | undefined, effect: string) => void;

/** What the sender can do to a process with an operation, beyond asking it. */
const OPERATION_EFFECTS: Readonly<Record<string, string>> = {
  exit: "ends processes of",
  spawn: "runs any code on nodes of",
  io: "runs any code on nodes of",
  system: "reads the state of processes, and suspends or stops them, in",
  group_leader: "takes the output of processes of",
};

/** Functions with which a node can be taken over or stopped. */
const FUNCTION_EFFECTS: Readonly<Record<string, readonly [functions: string, effect: string]>> = {
  os: ["cmd putenv", "runs programs"],
  erlang: ["halt open_port load_module load_nif purge_module set_cookie exit", "can stop or change the node"],
  init: ["stop restart reboot", "stops the node"],
  code: ["load_abs load_binary load_file eval delete purge add_path add_patha", "changes its code"],
  file: ["write_file eval script path_eval delete rename consult read_file", "reads, writes or runs files"],
  application: ["stop set_env unload", "stops applications or changes their settings"],
  ets: ["delete insert delete_all_objects foldl", "changes any public table"],
  "Elixir.System": ["cmd shell halt stop put_env", "runs programs, or stops the node"],
  "Elixir.Code": ["eval_string eval_file eval_quoted compile_string compile_file require_file", "runs code"],
  "Elixir.File": ["write write! read read! rm rm! rm_rf rm_rf! cp mv", "reads, writes or removes files"],
  "Elixir.Application": ["stop put_env", "stops applications or changes their settings"],
};

/** Finds what an `allow` gives one cluster over another, besides messages to the processes that it names. */
export function findEffects(rule: PolicyRule, report: ReportEffect): void {
  const { operations = [], rpc = [], pid, funs } = rule;
  const who = rule.from?.join(" and ") ?? "every cluster";
  const whose = rule.to?.join(" and ") ?? "every other one";
  operations.forEach((operation, at) => {
    const effect = OPERATION_EFFECTS[operation];
    // a function that a rule names is the only one that runs
    if (effect === undefined || rule.rpc !== undefined) return;
    const which = pid === true ? "; it can do so with each pid that it gets" : "";
    report("operations", at, `has ${operation}, with which ${who} ${effect} ${whose}${which}.`);
  });
  rpc.forEach((text, at) => {
    const compiled = functionPattern(text);
    if (typeof compiled === "string") return;
    const [functions, effect] = FUNCTION_EFFECTS[compiled.module] ?? ["", ""];
    const found = functions.split(" ").find((one) => one !== "" && compiled.function.matches(one));
    if (found !== undefined)
      report(
        "rpc",
        at,
        `lets ${who} call ${functionName(text).split(":")[0]}:${found}, which ${effect}, in ${whose}.`,
      );
  });
  if (funs === true)
    report("funs", undefined, `lets ${who} send code to ${whose}, which runs where a process calls it.`);
}

/** Whether a registered name is that of a supervisor, by convention. */
export function isSupervisor(name: string): boolean {
  return /(Supervisor|Sup|_sup|_supervisor)$/.test(registeredName(name));
}
