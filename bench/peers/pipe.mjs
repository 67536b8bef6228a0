// A plain TCP proxy, which shows the minimum cost of any relay in Node.js.
// It registers with epmd as NAME and forwards every connection to PORT.
//
//   node bench/peers/pipe.mjs NAME PORT
import { connect, createServer } from "node:net";
import { register } from "@isthmus/epmd-client";

const [name, port] = process.argv.slice(2);
const host = "127.0.0.1";
const server = createServer({ noDelay: true }, (near) => {
  const far = connect({ host, port, noDelay: true });
  near.pipe(far).pipe(near);
});
server.listen({ host, port: 0 }, async () => {
  await register({ name, port: server.address().port });
  console.log("= ready");
});
