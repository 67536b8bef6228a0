// One function, offered in the four ways that bench/workers.mjs compares. It ends when its input does.
import { createServer } from "node:http";
import { createInterface } from "node:readline";
import { connect, serve } from "@isthmus/client";

const FILLER = "<li>grüße</li>".repeat(60);
const render = (page, { user, items }) =>
  `<h1>${page} of ${user.name}</h1><p>${items.length} items</p>${FILLER}`;

const [way] = process.argv.slice(2);
const handlers = { render: async ({ args: [page, props] }) => render(page, props) };
// A pool gives its program no input, and stops it with a signal.
const lines =
  way === "pool" ? undefined : createInterface({ input: process.stdin }).on("close", () => process.exit());
if (way === "pool") serve(handlers);
else if (way === "worker") {
  const app = await connect("caller@127.0.0.1", { cookie: "cookie" });
  await app.serve("Renderer", handlers);
  console.log("ready");
} else if (way === "port") {
  lines.on("line", (line) => {
    const [id, page, props] = JSON.parse(line);
    process.stdout.write(`${JSON.stringify([id, render(page, props)])}\n`);
  });
  console.log("ready");
} else {
  const server = createServer({ noDelay: true, keepAliveTimeout: 600_000 }, (request, response) => {
    const chunks = [];
    request.on("data", (chunk) => chunks.push(chunk));
    request.on("end", () => response.end(JSON.stringify(render(...JSON.parse(Buffer.concat(chunks))))));
  });
  server.listen(0, "127.0.0.1", () => console.log(server.address().port));
}
