// Follows docs/nodejs/call-nodejs.md as a new user would. It installs React from npm, which is why it runs
// only at night.
import { mkdirSync } from "node:fs";
import { homedir } from "node:os";
import { join } from "node:path";
import { expect, it } from "vitest";
import { packAll } from "../../scripts/lib/pack.ts";
import { fromManual, write } from "../support/machines.ts";
import { requireOtp } from "../support/peers.ts";
import { REPOSITORY, scratch, shell } from "./tools.ts";

const NETWORK_SETTINGS = /^(npm_config_(registry|cafile)|NODE_EXTRA_CA_CERTS|(https?|no)_proxy)$/i;
const block = (start) => fromManual("docs/nodejs/call-nodejs.md", start);
const installStep = (start) => fromManual("docs/path/install.md", start);

it("the rendering guide leads from mix new to a passing test and a release from a second checkout", {
  timeout: 600_000,
}, async () => {
  const home = scratch();
  // npm needs this machine's settings for its registry, although the guide runs in a new home folder.
  const settings = Object.entries(process.env).filter(([name]) => NETWORK_SETTINGS.test(name));
  const npm = { npm_config_userconfig: join(homedir(), ".npmrc"), ...Object.fromEntries(settings) };
  const run = (script) => shell(requireOtp(27), home, script, npm);
  write(join(home, "dependency"), installStep("# mix.exs\n"));
  write(join(home, "child"), block("# lib/shop/application.ex"));
  mkdirSync(join(home, "packed"));
  await packAll(join(home, "packed"));
  await run(`${REPOSITORY}
    mv packed isthmus
    mix new shop --sup && cd shop
    sed -i '/dep_from_git/r ../dependency' mix.exs
    sed -i '/children = \\[/r ../child' lib/shop/application.ex
    ${installStep("rm -rf vendor/isthmus_beam")}
    ${block("mkdir -p assets")}
    cd assets
    ${installStep("mkdir -p vendor && cp ~")}`);
  write(join(home, "shop/assets/js/ssr.jsx"), block("// assets/js/ssr.jsx\n"));
  write(join(home, "shop/test/render_test.exs"), block("# test/render_test.exs"));
  expect(await run(`cd shop\n${block("assets/node_modules/.bin/esbuild")}mix test`)).toContain(
    "2 tests, 0 failures",
  );
  const render = `Application.ensure_all_started(:shop)
    IO.puts(Isthmus.Worker.call(Shop.Renderer, {:render, "Cart", %{items: []}}, json: true, timeout: 60_000))`;
  const locks = await run("cat shop/mix.exs shop/assets/package-lock.json");
  for (const local of [home, "../"]) expect(locks).not.toContain(local);
  const release = `mkdir -p second/checkout
    tar -C shop -c mix.exs vendor lib assets/{js,vendor,package.json,package-lock.json} | tar -C second/checkout -x
    rm -rf shop isthmus && cd second/checkout
    mix deps.get && npm ci --prefix assets
    ${block("assets/node_modules/.bin/esbuild")}
    MIX_ENV=prod mix release && rm -r assets && _build/prod/rel/shop/bin/shop eval '${render}'`;
  expect(await run(release)).toContain("<ul></ul>");
});
