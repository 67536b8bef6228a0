// Starts the programs that the comparisons with HTTP share.
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { createServer } from "node:net";
import { join } from "node:path";
import { folder, HOST, start } from "./measure.mjs";

/**
 * Starts the only node of a cluster.
 * @param {string} id @param {string[]} args the script and its arguments
 */
export function elixir(id, args) {
  const erl =
    "+S 1 +sbwt none +sbwtdcpu none +sbwtdio none -start_epmd false -kernel inet_dist_use_interface {127,0,0,1}";
  const node = ["--name", `${id}1@${HOST}`, "--cookie", `cookie_${id}`, "--erl", erl];
  return start(0, "= ", "elixir", [...node, ...args]);
}

/**
 * Connections are kept alive on both sides, as they are for the bridge.
 * @param {string} upstream the server's port @param {string} [directives] more settings for nginx
 * @returns {Promise<{ pid: number, port: number }>}
 */
export async function startNginx(upstream, directives = "") {
  const port = await freePort();
  const config = join(folder, "nginx.conf");
  const temporary = ["client_body", "proxy", "fastcgi", "uwsgi", "scgi"].map(
    (name) => `${name}_temp_path ${folder};`,
  );
  writeFileSync(
    config,
    `daemon off; master_process off; pid ${folder}/nginx.pid; events {}
    http {
      access_log off; keepalive_requests 1000000; keepalive_timeout 600; ${temporary.join(" ")} ${directives}
      upstream shop { server ${HOST}:${upstream}; keepalive 64; keepalive_requests 1000000; }
      server { listen ${HOST}:${port}; location / { proxy_pass http://shop; proxy_http_version 1.1; proxy_set_header Connection ""; } }
    }`,
  );
  const { pid } = await start(1, "= ", "sh", ["-c", 'echo "= ready"; exec nginx -e stderr -c "$0"', config]);
  return { pid, port };
}

async function freePort() {
  const listener = createServer().listen(0, HOST);
  await once(listener, "listening");
  const { port } = listener.address();
  await once(listener.close(), "close");
  return port;
}
