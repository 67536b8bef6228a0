// The setup of capacity.mjs and cpu-limits.mjs: two Elixir nodes, and the standalone binary with the
// starter's file.
import { execFileSync } from "node:child_process";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { root } from "../scripts/lib/root.mjs";
import { folder, HOST, need, start } from "./measure.mjs";
import { freePort } from "./pool-scene.mjs";

const SERVER_ROUTE =
  '  - { from: shop, to: billing, name: Billing.Ready, nodes: "billing@*", structs: [Shop.Order] }\n';

/** @typedef {Awaited<ReturnType<typeof start>>} Program */

/** @param {string} name @returns {Promise<Program>} */
function startNode(name) {
  const cookie = `cookie_of_${name}`;
  writeFileSync(join(folder, `${name}.cookie`), cookie, { mode: 0o600 });
  const flags = "-start_epmd false +sbwt none -kernel inet_dist_use_interface {127,0,0,1}";
  const args = ["--name", `${name}@${HOST}`, "--cookie", cookie, "--erl", flags];
  return start(0, "= ", "elixir", [...args, join(root, "bench/capacity.exs")]);
}

/**
 * Builds the binary, and starts the nodes.
 * @returns {Promise<{ shop: Program, startBridge(): Promise<Program> }>}
 */
export async function startStarter() {
  need("elixir");
  const target = `linux-${process.arch === "x64" ? "amd64" : process.arch}`;
  execFileSync(process.execPath, [join(root, "scripts/program.mjs"), target]);
  const binary = join(root, "dist", `isthmus-${target}`);

  const [shop] = await Promise.all([startNode("shop"), startNode("billing")]);
  const file = join(folder, "isthmus.yaml");
  const starter = readFileSync(join(root, "examples/starter/isthmus.yaml"), "utf8");
  // A route must list the metadata of Ecto rows in requests.
  writeFileSync(
    file,
    (starter + SERVER_ROUTE).replaceAll("[Shop.Order]", "[Shop.Order, Ecto.Schema.Metadata]"),
  );

  const startBridge = async () => {
    Object.assign(process.env, { SHOP_HOSTS: HOST, BILLING_HOSTS: HOST, INSTANCE: await freePort() });
    return start(1, "isthmus started", binary, ["run", "--log-format", "json", file]);
  };
  return { shop, startBridge };
}
