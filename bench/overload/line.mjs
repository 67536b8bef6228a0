// Two hosts with a router between them. Each is a network namespace, so the machine's network is not touched.
import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";

const children = [];
process.once("exit", () => {
  for (const child of children) child.kill("SIGKILL");
});
for (const signal of ["SIGINT", "SIGTERM"]) process.once(signal, () => process.exit(1));

function start(command, args, env) {
  const child = spawn(command, args, { env });
  children.push(child);
  return child;
}

export function hasExited({ exitCode, signalCode }) {
  return exitCode !== null || signalCode !== null;
}

/** Waits for the programs to exit. Otherwise their CPU time would be reported as that of other programs. */
export async function stopAll() {
  for (const child of children.toReversed()) {
    if (hasExited(child)) continue;
    child.removeAllListeners("exit").kill("SIGKILL");
    await once(child, "exit");
  }
}

async function startNamespace() {
  const holder = start("unshare", ["--net", "sh", "-ec", "ip link set lo up; echo ready; exec cat"]);
  await Promise.race([once(holder.stdout, "data"), once(holder, "exit")]);
  if (holder.exitCode !== null) throw new Error("Cannot create a network namespace. Run this as root.");

  const enter = ["--net", "--target", String(holder.pid)];
  return {
    pid: holder.pid,
    run: (...commands) => execFileSync("nsenter", [...enter, "sh", "-ec", commands.join("\n")]),
    start: (command, args, env) => start("nsenter", [...enter, command, ...args], env),
  };
}

async function startHost(router, device, network) {
  const host = await startNamespace();
  host.run(
    `ip link add ${device} type veth peer name ${device} netns ${router.pid}`,
    `ip address add ${network}.1/24 dev ${device}`,
    `ip link set ${device} up`,
    `ip route add default via ${network}.2`,
    // Newer kernels allow larger buffers, which would change the results.
    "echo 4096 131072 6291456 > /proc/sys/net/ipv4/tcp_rmem",
  );
  router.run(`ip address add ${network}.2/24 dev ${device}`, `ip link set ${device} up`);
  return { ...host, address: `${network}.1` };
}

export async function startLine() {
  const router = await startNamespace();
  const line = {
    north: await startHost(router, "north", "10.1.0"),
    south: await startHost(router, "south", "10.2.0"),
    setRate(mbit) {
      const bucket = `rate ${mbit}mbit burst ${Math.max(8, 2 * mbit)}k latency 50ms`;
      for (const device of ["north", "south"])
        router.run(`tc qdisc replace dev ${device} root tbf ${bucket}`);
    },
    setUp: (isUp) => router.run(`echo ${Number(isUp)} > /proc/sys/net/ipv4/ip_forward`),
  };
  line.setUp(true);
  return line;
}

/** One host in place of both, so that no line limits the rate. */
export async function startLoopback() {
  const host = { ...(await startNamespace()), address: "127.0.0.1" };
  return { north: host, south: host, setRate: () => undefined };
}
