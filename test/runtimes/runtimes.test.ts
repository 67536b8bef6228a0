// The examples of docs/nodejs/frameworks.md, in the real tools and against a real Elixir node.
import { createRequire } from "node:module";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { afterAll, beforeAll, expect, it } from "vitest";
import { WEB_COOKIE } from "../support/web.ts";
import { Application, printed, SHOP } from "./application.ts";

let application: Application;
beforeAll(async () => {
  application = await Application.start(["pm2@7.1.5"]);
});
afterAll(() => application?.stop());

it("Vite evaluates the package again at a reload, and values keep their types on the one client", async () => {
  const vite = pathToFileURL(createRequire(import.meta.url).resolve("vite")).href;
  application.write(
    "vite.mjs",
    `import { createServer } from "${vite}";
const server = await createServer({
  ssr: { noExternal: true },
  server: { middlewareMode: true, ws: false, watch: null },
  optimizeDeps: { noDiscovery: true },
});
const [copies, clients] = [new Set(), new Set()];
for (let i = 0; i < 2; i++) {
  console.log("loaded", await (await server.ssrLoadModule("/load.mjs")).load());
  copies.add((await server.ssrLoadModule("@isthmus/client")).connect);
  clients.add(await globalThis.shop);
  server.moduleGraph.invalidateAll();
}
console.log("counted", copies.size, "copies and", clients.size, "client");
process.exit();`,
  );
  const server = await application.node(["vite.mjs"]);
  expect(await printed(server, /counted (.*)\n/g)).toEqual(["2 copies and 1 client"]);
  expect(await printed(server, /loaded (.*)\n/g)).toEqual(["[limit: 10]", "[limit: 10]"]);
});

it.each([
  ["node:cluster", ["primary.mjs"]],
  ["pm2", ["node_modules/pm2/bin/pm2-runtime", "start", "worker.mjs", "-i", "2"]],
])("under %s, Elixir reaches each worker, and each worker has its own client", async (_, args) => {
  application.write(
    "primary.mjs",
    `import cluster from "node:cluster";
cluster.setupPrimary({ exec: "worker.mjs" });
const workers = [cluster.fork(), cluster.fork()];
process.on("SIGTERM", () => workers.forEach(({ process }) => process.kill()));`,
  );
  const primary = await application.node(args, {
    PM2_HOME: join(application.folder, "pm2"),
    PM2_DISABLE_VERSION_CHECK: "true",
    PM2_DISCRETE_MODE: "true",
  });
  const names = await printed(primary, /(\S+) is ready/g, 2);
  expect(new Set(names).size).toBe(2);
  await using shop = await application.nodes.connect(SHOP);
  const code = `for pid <- :pg.get_members(:isthmus_workers, MyApp.Worker), do: GenServer.call(pid, :name, 60_000)`;
  const answers = async () =>
    (await shop.call("Code", "eval_string", [code], { timeoutMs: 60_000 }))[0].sort();
  await expect.poll(answers).toEqual(names.sort());
  await primary.stop();
});

it("the first request after a freeze succeeds, although another instance has taken the name", async () => {
  application.write(
    "platform.mjs",
    `import { handler } from "./handler.mjs";
async function request() {
  const answer = await handler({ text: "hello" }).catch((error) => error.code);
  console.log("answered", answer, (await globalThis.shop).status().name);
}
process.on("SIGUSR2", request);
await request();`,
  );
  const instance = await application.node(["platform.mjs"]);
  const [name] = await printed(instance, /answered HELLO (\S+)\n/g);
  await instance.pause();
  // this takes as long as the frozen one has to prove that it is alive
  await using other = await application.nodes.connect("to_shop@127.0.0.1", { name, cookie: WEB_COOKIE });
  instance.signal("SIGUSR2");
  instance.resume();
  const [, answer] = await printed(instance, /answered (.*)\n/g, 2);
  expect(answer).toMatch(/^HELLO remsh-js-/);
  expect(answer).not.toBe(`HELLO ${name}`);
  expect(await other.call("MyApp.Web", "greet", ["still here"])).toBe("STILL HERE");
  expect(other.status().lostConnections).toBe(0);
  await instance.stop();
});

it("a call outlasts the client's tick time on a node whose net_ticktime is longer", async () => {
  await using shop = await application.nodes.connect(SHOP, { tickTimeSeconds: 4 });
  expect(await shop.call("Process", "sleep", [6000], { timeoutMs: Infinity })).toBe("ok");
});
