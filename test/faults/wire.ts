import type { NetworkHost } from "../support/network-namespaces.ts";

/** Names of tables of nft. */
const CUT = "faults_cut";
const RESETS = "faults_resets";

const table = (name: string): string[] => [
  `add table inet ${name}`,
  `delete table inet ${name}`,
  `add table inet ${name}`,
  `add chain inet ${name} in { type filter hook input priority 0; }`,
  `add chain inet ${name} out { type filter hook output priority 0; }`,
];
/**
 * Drops incoming packets. A rule for outgoing ones would report an error to the sender, unlike a broken
 * cable.
 */
const deaf = (others: readonly NetworkHost[]): string =>
  [...table(CUT), ...others.map(({ address }) => `add rule inet ${CUT} in ip saddr ${address} drop`)].join(
    "; ",
  );
const ending = (name: string): string => `delete table inet ${name}`;

/** Applies a table's rules for `seconds`. One shell also removes them, so a busy test cannot delay that. */
const applyFor = (host: NetworkHost, name: string, rules: string, seconds: number): Promise<unknown> =>
  host.run("sh", "-c", `nft '${rules}' && sleep ${seconds} && nft '${ending(name)}'`);

/** Runs `command` on both ends of the way between a host and others. */
async function onBothEnds(
  host: NetworkHost,
  others: readonly NetworkHost[],
  command: (end: NetworkHost, far: readonly NetworkHost[]) => Promise<unknown>,
): Promise<void> {
  await Promise.all([command(host, others), ...others.map((other) => command(other, [host]))]);
}

/** Loses every packet between a host and others, until {@link mend}. */
export function cut(host: NetworkHost, others: readonly NetworkHost[]): Promise<void> {
  return onBothEnds(host, others, (end, far) => end.run("nft", deaf(far)));
}

/** The same for so many seconds, whatever else the machine has to do meanwhile. */
export function cutFor(host: NetworkHost, others: readonly NetworkHost[], seconds: number): Promise<void> {
  return onBothEnds(host, others, (end, far) => applyFor(end, CUT, deaf(far), seconds));
}

/** Ends {@link cut}. */
export function mend(host: NetworkHost, others: readonly NetworkHost[]): Promise<void> {
  return onBothEnds(host, others, (end) => end.run("nft", ending(CUT)));
}

/**
 * Resets a host's connections to a port at random, on average once every `packets` packets, for `seconds`.
 * The other end notices a reset only when it sends something.
 */
export async function resetAtRandomFor(
  host: NetworkHost,
  port: number,
  packets: number,
  seconds: number,
): Promise<void> {
  const rule = `tcp dport ${port} numgen random mod ${packets} == 0 reject with tcp reset`;
  const rules = [...table(RESETS), `add rule inet ${RESETS} out ${rule}`].join("; ");
  await applyFor(host, RESETS, rules, seconds);
}
