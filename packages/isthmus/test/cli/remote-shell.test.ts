import { expect, it } from "vitest";
import { withNode } from "../../src/cli/attach/command.ts";
import { isRemoteShell, withName } from "../../src/cli/attach/remote-shell.ts";

it.each([
  [["iex", "--name", "me@127.0.0.1", "--remsh", "{node}"], true],
  [["erl", "-remsh", "{node}"], true],
  [["iex", "--erl", "-hidden -remsh {node}"], true],
  [["bin/shop", "remote"], true],
  [["env", "A=1", "bin/shop", "remote_console"], true],
  [["bash", "-lc", "cd /app && bin/shop remote"], true],
  [["bin/shop", "rpc", 'IO.puts("iex --remsh or bin/shop remote")'], false],
  [["bin/shop", "rpc", "remote"], false],
  [["grep", "remote"], false],
  [[process.execPath, "remote"], false],
  [["livebook", "server"], false],
  [[], false],
])("%j is a remote shell: %s", (command, expected) => {
  expect(isRemoteShell(command)).toBe(expected);
});

it.each([
  ["erl -eval net_adm:ping('{node}')", "erl -eval net_adm:ping('a@h')"],
  ['elixir --rpc-eval {node} ping(:"{node}")', 'elixir --rpc-eval a@h ping(:"a@h")'],
  ['bin/shop rpc IO.puts("#{node}")', 'bin/shop rpc IO.puts("#{node}")'],
  [`sh -c node={node};./check-\${node}`, `sh -c node=a@h;./check-\${node}`],
])("runs %s as %s", (command, expected) => {
  expect(withNode(command.split(" "), "a@h").join(" ")).toBe(expected);
});

it.each([
  ["iex --remsh n", {}, "iex --name me@127.0.0.1 --remsh n"],
  ["/bin/erl -remsh n", {}, "/bin/erl -name me@127.0.0.1 -remsh n"],
  ["iex --remsh n --name a@h", {}, undefined],
  ["iex --remsh n", { ERL_FLAGS: "-name a@h" }, undefined],
  ["./console --remsh n", {}, undefined],
])("gives %s with %j a name if it needs one", (command, env, expected) => {
  expect(withName(command.split(" "), env).join(" ")).toBe(expected ?? command);
});
