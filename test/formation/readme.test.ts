import { execFile } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import { expect, it, onTestFinished } from "vitest";
import { startBeam } from "../support/beam.ts";
import { startEpmd } from "../support/epmd.ts";
import { root } from "../support/pages.ts";

it("the README's file forms a cluster, and a process gets the join and leave events", async () => {
  const cookie = "the-cookie-of-the-shop";
  const folder = mkdtempSync(join(tmpdir(), "isthmus-readme-"));
  const epmd = await startEpmd();
  const names = ["shop1@127.0.0.1", "shop2@127.0.0.1"];
  const [one, two] = await Promise.all(names.map((name) => startBeam({ name, cookie, epmdPort: epmd.port })));
  onTestFinished(async () => {
    for (const program of [one, two, epmd]) await program.stop();
    rmSync(folder, { recursive: true });
  });
  await one.eval(
    "register(events, spawn(fun() -> net_kernel:monitor_nodes(true), timer:sleep(infinity) end))",
  );

  const [, file] = /## Form a cluster.*?```yaml\n(.*?)```/s.exec(
    readFileSync(join(root, "README.md"), "utf8"),
  );
  writeFileSync(join(folder, "form.yaml"), file);
  const env = {
    ...process.env,
    RELEASE_NODE: names[0],
    RELEASE_COOKIE: cookie,
    ERL_EPMD_PORT: String(epmd.port),
  };
  const command = [join(root, "packages/isthmus/bin/isthmus.js"), "form", "--once", "form.yaml"];
  await promisify(execFile)(process.execPath, command, { cwd: folder, env });
  await expect.poll(() => two.eval("nodes()")).toBe("['shop1@127.0.0.1']");

  await two.stop();
  await expect
    .poll(() => one.eval("element(2, process_info(whereis(events), messages))"))
    .toBe("[{nodeup,'shop2@127.0.0.1'},{nodedown,'shop2@127.0.0.1'}]");
});
