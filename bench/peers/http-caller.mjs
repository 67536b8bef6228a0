// The Node.js caller of http.mjs. It reads "TARGET FUNCTION CALLERS MILLISECONDS", where the target is a port
// or the bridge's node, and prints the number of calls.
import { createRequire } from "node:module";
import { createInterface } from "node:readline";
import { connect } from "../../packages/client/dist/index.js";

const [bridge, cookie] = process.argv.slice(2);
const REQUEST = { id: 42, name: "Ada" };
const { Agent } = createRequire(import.meta.url)(process.env.UNDICI);
const agent = new Agent({ connections: 32, keepAliveTimeout: 600_000 });
const shop = await connect(bridge, { cookie, timeoutMs: 30_000 });

async function call(target, name) {
  if (target === bridge) return shop.call("Shop", name, [REQUEST]);
  const post = {
    method: "POST",
    headers: { "content-type": "application/json" },
    body: JSON.stringify(REQUEST),
  };
  return (
    await agent.request({ origin: `http://127.0.0.1:${target}`, path: `/${name}`, ...post })
  ).body.json();
}

console.log("= ready");
for await (const line of createInterface({ input: process.stdin })) {
  const [target, name, callers, ms] = line.split(" ");
  const end = performance.now() + Number(ms);
  let count = 0;
  const run = async () => {
    for (; performance.now() < end; count++) {
      const result = await call(target, name);
      if ((result.id ?? result[41].id) !== 42) throw new Error(`${name} has returned a wrong result.`);
    }
  };
  await Promise.all(Array.from({ length: Number(callers) }, run));
  console.log(`= ${count}`);
}
process.exit();
