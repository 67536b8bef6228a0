// Next.js bundles the client once for route handlers and once for pages, and again after each edit.
import { afterAll, beforeAll, expect, it } from "vitest";
import { freePort } from "../support/epmd.ts";
import { Application, printed } from "./application.ts";

const NEXT = "node_modules/next/dist/bin/next";
let application: Application;
beforeAll(async () => {
  application = await Application.start(["next@16.5.3", "react@19.3.1", "react-dom@19.3.1"]);
  application.write(
    "app/layout.js",
    "export default ({ children }) => <html><body>{children}</body></html>;",
  );
  application.write(
    "app/page.js",
    `import { load } from "../load.mjs";
export const dynamic = "force-dynamic";
export default async function Page() { return <><p>{await load()}</p>{(await globalThis.shop).status().name}</>; }`,
  );
  application.write(
    "app/more/route.js",
    `import { getShop } from "../../shop.mjs";
export const dynamic = "force-dynamic";
export async function GET() {
  const shop = await getShop();
  const denied = await shop.call("System", "cmd", ["id", []]).catch((error) => error.message);
  return Response.json([await shop.call("MyApp.Web", "greet", ["Ada"]), denied, shop.status().name]);
}`,
  );
  // the development server would ask the npm registry for a newer version
  application.write(
    "offline.cjs",
    `const { fetch } = globalThis;
globalThis.fetch = (to, ...rest) =>
  /^http:..(127.0.0.1|localhost)[:/]/.test(to.url ?? to) ? fetch(to, ...rest) : Promise.reject(new Error("offline"));`,
  );
}, 600_000);
afterAll(() => application?.stop());

it("routes and pages call their three functions through one client, also after a hot reload, and nothing else", async () => {
  const port = String(await freePort());
  const server = await application.node([NEXT, "dev", "-H", "127.0.0.1", "-p", port], {
    NEXT_TELEMETRY_DISABLED: "1",
    NODE_OPTIONS: `--require ${application.folder}/offline.cjs`,
  });
  await printed(server, /(Ready)/g);
  const get = async (path: string) => (await fetch(`http://127.0.0.1:${port}${path}`)).text();
  expect(await get("/api")).toBe('"{:order, 42}"');
  expect(await get("/")).toContain("<p>[limit: 10]</p>");
  application.edit("app/api/route.js", "42", "43");
  await expect.poll(() => get("/api")).toBe('"{:order, 43}"');
  const [greeting, denied, name] = JSON.parse(await get("/more"));
  expect([greeting, denied]).toEqual(["ADA", expect.stringMatching(/System.cmd\/2 is undefined/)]);
  expect(await get("/")).toContain(name);
}, 600_000);
