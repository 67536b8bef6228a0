// Measures what TLS costs when the Node.js client calls an Elixir node, directly and through a bridge. With
// TLS, every connection is encrypted. It needs openssl and Elixir 1.18 or newer.
//
//   node bench/tls.mjs [--only document,documents,binary] [--rounds 3] [--ms 1000]
import { execFileSync } from "node:child_process";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { elixir } from "./http-rig.mjs";
import { bridge, cluster, cpuOf, folder, HOST, need, options, print, start, turns } from "./measure.mjs";
import { spread, table } from "./table.mjs";

/** Shapes of client.exs. The client receives each and sends it back. */
const SHAPES = { document: "1 document", documents: "200 documents", binary: "a binary of 100 KB" };
/** The programs whose CPU time a row shows. */
const PARTS = {
  direct: { client: "the client", server: "the Elixir node" },
  bridged: { middle: "a bridge between them" },
};

need("elixir", "openssl");
const file = (name) => fileURLToPath(new URL(name, import.meta.url));
const [plain, secure] = await Promise.all([startAll("plain"), startAll("secure", makeCertificates())]);

const rows = [];
for (const [shape, title] of Object.entries(SHAPES)) {
  if (options.only?.split(",").includes(shape) === false) continue;
  for (const [way, parts] of Object.entries(PARTS)) {
    const found = await turns([plain[way], secure[way]], (programs, ms) => cost(programs, shape, ms));
    for (const [part, name] of Object.entries(parts)) {
      const [without, withTls] = found.map((rounds) => rounds.map(({ each }) => each[part]));
      const ratios = withTls.map((us, round) => us / without[round]);
      rows.push([
        part === "client" ? `**${title}**: ${name}` : name,
        ...[without, withTls, ratios].map(spread),
      ]);
    }
  }
}
print(table(["CPU time, µs", "plain", "TLS", "TLS / plain"], rows));

/** Makes a CA and one certificate that all programs share. */
function makeCertificates() {
  const request = (words) => {
    const args = `req -x509 -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes ${words}`.split(" ");
    execFileSync("openssl", args, { cwd: folder, stdio: "pipe" });
  };
  const extensions = `-addext subjectAltName=DNS:${HOST},IP:${HOST} -addext basicConstraints=critical,CA:FALSE`;
  request("-subj /CN=ca -keyout ca.key -out ca.pem");
  request(`-subj /CN=node -CA ca.pem -CAkey ca.key -keyout node.key -out node.pem ${extensions}`);
  return { certificate: join(folder, "node.pem"), key: join(folder, "node.key"), ca: join(folder, "ca.pem") };
}

function tlsFlags({ certificate, key, ca }) {
  const side = `{certfile, "${certificate}"}, {keyfile, "${key}"}, {cacertfile, "${ca}"}, {verify, verify_peer}`;
  const settings = join(folder, "dist.conf");
  writeFileSync(settings, `[{server, [${side}, {fail_if_no_peer_cert, true}]}, {client, [${side}]}].`);
  return ["--erl", `-proto_dist inet_tls -ssl_dist_optfile ${settings}`];
}

/** Starts an Elixir node and a bridge to it, and a client for each of the two. */
async function startAll(id, tls) {
  const server = await elixir(id, [...(tls ? tlsFlags(tls) : []), file("client.exs")]);
  const clusters = { web: { ...cluster("web", id, []), tls }, [id]: { ...cluster(id, id), tls } };
  const routes = [{ from: "web", to: id, function: ["Api.get/1", "Api.put/1"], nodes: `${id}*` }];
  const middle = await bridge(id, { clusters, routes });

  const startClient = (node, cookie) => {
    const args = ["client", file(".."), node, cookie, ...(tls ? [tls.certificate, tls.key, tls.ca] : [])];
    return start(0, "= ", process.execPath, [file("peers/shapes-caller.mjs"), ...args]);
  };
  return {
    direct: { client: await startClient(`${id}1@${HOST}`, clusters[id].cookie), server },
    bridged: { client: await startClient(clusters.web.node, clusters.web.cookie), middle },
  };
}

/** The CPU time that each program needs for one pair of calls. */
async function cost(programs, shape, ms) {
  const used = () => Object.values(programs).map(({ pid }) => cpuOf([pid]));
  const before = used();
  const count = Number(await programs.client.ask(`return ${shape} ${ms}`));
  const after = used();
  const each = Object.fromEntries(
    Object.keys(programs).map((part, i) => [part, (after[i] - before[i]) / count]),
  );
  // The first shape warms the programs up for the others.
  return { each, ...(shape === "document" && { count }) };
}
