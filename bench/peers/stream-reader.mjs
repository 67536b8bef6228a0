// The Node.js reader of streams.mjs. It reads "TARGET LOAD SIZE", where the target is a port or "bridge", and
// prints the number of values or bytes, and the median delay in microseconds.
import { once } from "node:events";
import { get } from "node:http";
import { createInterface } from "node:readline";
import { connect } from "../../packages/client/dist/index.js";

const [bridge, cookie] = process.argv.slice(2);
const client = await connect(bridge, { cookie, timeoutMs: 30_000 });

/** Calls `each` with every value. */
async function read(target, load, size, each) {
  if (target === "bridge") {
    const options = load === "file" ? { text: false } : {};
    for await (const value of client.stream("Source", "stream", [load, size], options)) each(value);
    return;
  }

  const [response] = await once(get(`http://127.0.0.1:${target}/${load}/${size}`), "response");
  if (load === "file") {
    for await (const bytes of response) each(bytes);
    return;
  }

  let rest = "";
  for await (const text of response.setEncoding("utf8")) {
    const parts = (rest + text).split(load === "rows" ? "\n" : "\n\n");
    rest = parts.pop();
    for (const part of parts) each(load === "rows" ? JSON.parse(part) : part.slice("data: ".length));
  }
}

console.log("= ready");
for await (const line of createInterface({ input: process.stdin })) {
  const [target, load, size] = line.split(" ");
  const delays = [];
  let received = 0;
  await read(target, load, Number(size), (value) => {
    received += load === "file" ? value.length : 1;
    if (load === "slow") delays.push((performance.timeOrigin + performance.now()) * 1000 - Number(value));
  });

  delays.sort((one, other) => one - other);
  console.log(`= ${received} ${delays[delays.length >> 1] ?? 0}`);
}
process.exit();
