// Serves a counter, which Erlang and Elixir can call like any GenServer:
//   COOKIE=$(cat ~/.erlang.cookie) node serve-genserver.mjs js@127.0.0.1
//   1> gen_server:call({counter, 'js@127.0.0.1'}, {add, 5}).
//   iex> GenServer.call({:counter, :"js@127.0.0.1"}, {:add, 5})
// It needs an epmd on this host, which any BEAM node starts. Cast `stop` to stop the server.
import { setTimeout as sleep } from "node:timers/promises";
import { raise, startNode } from "@isthmus/core";
import { atom, inspectTerm } from "@isthmus/etf";

const node = await startNode({
  name: process.argv[2],
  cookie: process.env.COOKIE,
  listen: { host: "127.0.0.1" },
});

let count = 0;
const server = node.serve("counter", {
  call(request) {
    if (request === atom("get")) return count;
    // Return a promise to reply later. The server handles other requests in the meantime.
    if (request === atom("get_later")) return sleep(50).then(() => count);
    const [what, number] = request.elements ?? [];
    if (what === atom("add") && Number.isInteger(number)) {
      count += number;
      return count;
    }
    // The caller exits with this reason, and the server keeps running.
    return raise("exit", atom("bad_request"));
  },
  cast(message) {
    if (message === atom("stop")) server.exit();
  },
  info(message) {
    console.log("got", inspectTerm(message));
  },
});

// Other nodes can call only the functions that you expose, with :rpc.call or :erpc.call.
node.processes.expose({ "counter:double/1": (number) => Number(number) * 2 });
node.onNodeEvent(({ type, node: name }) => console.log(type, name));

console.log(`${node.name} serves counter`);
console.log("ended:", inspectTerm(await server.exited));
await node.close();
