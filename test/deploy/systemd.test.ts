// The unit and the commands of its page, without an init system: in namespaces of their own, as the user and
// with the files that it gives.
import { execFileSync } from "node:child_process";
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { homedir, tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { afterAll, beforeAll, expect, it } from "vitest";
import { OwnedProcess } from "../support/owned-process.ts";
import { until } from "../support/until.ts";
import { privateSystem } from "./private-system.ts";

const root = fileURLToPath(new URL("../../", import.meta.url));
const read = (name: string): string => readFileSync(join(root, "deploy/systemd", name), "utf8");
const unit = read("isthmus.service");

let folder: string;
beforeAll(() => {
  folder = mkdtempSync(join(tmpdir(), "isthmus-systemd-"));
});
afterAll(() => rmSync(folder, { recursive: true, force: true }));

it.each(["isthmus.service", "isthmus@.service"])(
  "%s is accepted by systemd 252 and 257, and is well confined",
  (name) => {
    const later = process.env["ISTHMUS_SYSTEMD"] || join(homedir(), ".cache/isthmus/services/systemd");
    const analyze = (tree: string, ...args: string[]): string =>
      execFileSync("chroot", [tree, "systemd-analyze", ...args], {
        encoding: "utf8",
        stdio: ["ignore", "pipe", "pipe"],
      });
    const release = (tree: string): number => Number(/^systemd (\d+)/.exec(analyze(tree, "--version"))![1]);
    expect(release("/")).toBeGreaterThanOrEqual(252);
    expect(release(later)).toBeGreaterThanOrEqual(257);
    for (const tree of ["/", later]) {
      const place = mkdtempSync(join(tree, "tmp/isthmus-unit-"));
      try {
        const file = join(place, name.replace("@", "@4391"));
        // it looks for the programs
        writeFileSync(file, read(name).replaceAll(/^(Exec\w+=)\S+/gm, "$1/usr/bin/systemd-analyze"));
        if (tree === later) {
          mkdirSync(`${file}.d`);
          writeFileSync(join(`${file}.d`, "growing-pauses.conf"), read("growing-pauses.conf"));
        }
        const inside = file.slice(tree.length - (tree === "/" ? 1 : 0));
        expect(analyze(tree, "verify", "--man=no", inside)).toBe("");
        // in tenths, of 100
        expect(analyze(tree, "security", "--offline=true", "--threshold=20", inside)).toContain("OK");
      } finally {
        rmSync(place, { recursive: true });
      }
    }
  },
);

it("runs by the commands of its page; a changed cookie is read, and a credential of systemd", async () => {
  const page = /```sh\n(.*?)```/s.exec(read("README.md"))![1]!;
  const commands = page.split("\n").filter((line) => !line.startsWith("systemctl "));
  const user = /^User=(.*)$/m.exec(unit)![1]!;
  const start = /^ExecStart=(.*)$/m.exec(unit)![1]!;
  const script = `set -e
ip link set lo up
${privateSystem(folder)}
${commands.join("\n")}
install -d -o ${user} -m 700 /var/lib/isthmus
exec setpriv --reuid=${user} --regid=${user} --clear-groups ${start} --log-format json`;
  const environment = { SHOP_COOKIE: "cookie-of-the-shop", BILLING_COOKIE: "cookie-of-billing" };
  const bridge = await OwnedProcess.start(
    "the unit's command",
    "unshare",
    ["--net", "--mount", "sh", "-c", `cd ${root} && ${script}`],
    environment,
  );
  const inside = (lines: string): string =>
    execFileSync("nsenter", [`--target=${bridge.pid}`, "--net", "--mount", "sh", "-ec", lines], {
      cwd: root,
      encoding: "utf8",
      env: { ...process.env, ...environment, SHOP_COOKIE: "another-cookie" },
    });
  const logged = async (text: string): Promise<void> => {
    await until(() => !bridge.running || bridge.output.includes(text), `the log has: ${text}`);
    expect(bridge.output).toContain(text);
  };
  await logged("isthmus started");
  inside(commands.find((line) => line.includes("shop.cookie"))!);
  await logged("configuration reloaded");

  const checked = inside(`mkdir /dev/shm/isthmus-$$ && cd /dev/shm/isthmus-$$ && trap 'rm -r "$PWD"' EXIT
    printf cookie-of-the-shop > shop.cookie && chmod 400 shop.cookie && setfacl -m u:${user}:r shop.cookie
    sed 's#file: shop.cookie#file: "\${CREDENTIALS_DIRECTORY}/shop.cookie"#' /etc/isthmus/isthmus.yaml > /etc/isthmus/other.yaml
    stat -c %a shop.cookie
    export CREDENTIALS_DIRECTORY="$PWD"
    setpriv --reuid=${user} --regid=${user} --clear-groups isthmus check /etc/isthmus/other.yaml`);
  expect(checked).toMatch(/^440\n/);
  expect(checked).toContain("to_billing@10.0.0.5");

  expect(await bridge.stop()).toEqual({ code: 0, signal: null });
});
