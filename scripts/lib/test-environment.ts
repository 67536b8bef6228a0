import { withoutErlangVariables } from "./ensure-otp.ts";

/** The environment, without the variables that npm adds and those that affect Erlang nodes or Isthmus. */
export function testEnvironment(): NodeJS.ProcessEnv {
  const entries = Object.entries(withoutErlangVariables(process.env));
  return Object.fromEntries(entries.filter(([name]) => !/^(ISTHMUS_|npm_|INIT_CWD$|NODE_ENV$)/.test(name)));
}
