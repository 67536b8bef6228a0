// All that the fuzzer knows of the bridge is in this file.
import { inspect } from "node:util";
import type { Bridge, PolicyRule } from "@isthmus/bridge";
import type { Logger } from "@isthmus/wire";
import { type Beam, startBeam } from "../support/beam.ts";
import { startEpmd } from "../support/epmd.ts";
import { ANY_MESSAGE } from "../support/open-pids.ts";
import type { OtpRelease } from "../support/otp.ts";
import { startRiskyBridge } from "../support/risky-bridges.ts";
import type { Allowed } from "./inputs.ts";

export type Side = "a" | "b";

export const BRIDGE = "bridge@127.0.0.1";
/**
 * Registered names of the judges. The first is for the connection whose framing is right, the others for
 * wrong ones.
 */
export const JUDGES = ["judge", ...Array.from({ length: 8 }, (_, i) => `rough${i + 1}`)];

/** Two clusters of one BEAM each, with judges on both, and a bridge between them. */
export interface Clusters {
  readonly beams: Readonly<Record<Side, Beam>>;
  readonly releases: Readonly<Record<Side, OtpRelease>>;
  readonly allowed: Allowed;
  /** The last warnings and errors of the bridge, without those about single messages. */
  readonly log: readonly string[];
  /** The port where the bridge accepts nodes of this cluster. */
  port(side: Side): number;
  cookie(side: Side): string;
  /** What has happened that never must; empty as long as all is well. */
  problems(): Promise<string[]>;
  stop(): Promise<void>;
}

export async function startClusters(options: {
  readonly releases: Readonly<Record<Side, OtpRelease>>;
  readonly allowed: Allowed;
}): Promise<Clusters> {
  const { releases, allowed } = options;
  const stops: (() => Promise<unknown>)[] = [];
  const stop = async (): Promise<void> => {
    for (const end of stops.splice(0).reverse()) await end();
  };
  const cookie = (side: Side): string => `cookie_of_${side}`;
  const log: string[] = [];
  try {
    const start = async (side: Side) => {
      const epmd = await startEpmd();
      stops.push(() => epmd.stop());
      const name = `${side}1@127.0.0.1`;
      const beam = await startBeam({
        name,
        cookie: cookie(side),
        epmdPort: epmd.port,
        otp: releases[side],
        // what cannot be decoded is logged with all its bytes
        args: ["-kernel", "logger_level", "critical"],
      });
      stops.push(() => beam.kill());
      await beam.eval(`isthmus_judge:start([${JUDGES}], ${allowed})`);
      await beam.eval("isthmus_probe:orders(control)");
      return { beam, epmd, name };
    };
    const [a, b] = await Promise.all([start("a"), start("b")]);
    const cluster = (side: Side, { epmd, name }: typeof a) => ({
      node: BRIDGE,
      cookie: cookie(side),
      listen: { host: "127.0.0.1" },
      epmd: { host: "127.0.0.1", port: epmd.port },
      hosts: [name],
    });
    const names = [...JUDGES, "echo", "control"];
    const bridge: Bridge = await startRiskyBridge({
      clusters: { a: cluster("a", a), b: cluster("b", b) },
      routes: names.flatMap((name) => [
        { from: "a", to: "b", name, nodes: [b.name], operations: ANY_MESSAGE },
        { from: "b", to: "a", name, nodes: [a.name], operations: ANY_MESSAGE },
      ]),
      logger: logger(log),
      pairs: allowed === "all" ? [{ clusters: ["a", "b"], trust: "full" }] : [],
      // no node has a mirror: the inputs go to the bridge's own nodes
      mirrors: [
        { from: "a", to: "b", nodes: ["none@nowhere"] },
        { from: "b", to: "a", nodes: ["none@nowhere"] },
      ],
      policy: allowed === "all" ? [] : rules(allowed),
    });
    stops.push(() => bridge.close());
    while (!bridge.status().clusters.every(({ connected }) => connected.length > 0)) {
      await new Promise((resolve) => setTimeout(resolve, 10));
    }
    for (const { beam } of [a, b]) await beam.eval(`isthmus_judge:bystander('${BRIDGE}')`);
    const beams = { a: a.beam, b: b.beam };
    return {
      beams,
      releases,
      allowed,
      log,
      cookie,
      stop,
      port: (side) => bridge.status().clusters.find(({ id }) => id === side)!.port!,
      async problems() {
        const found: string[] = [];
        for (const side of ["a", "b"] as const) {
          const what = await problemsOf(beams[side]);
          if (what !== "") found.push(`OTP ${releases[side]}: ${what}`);
        }
        return found;
      },
    };
  } catch (error) {
    await stop();
    throw error;
  }
}

function rules(allowed: Exclude<Allowed, "all">): PolicyRule[] {
  return [
    { action: "allow", names: ["control"], operations: ["call", "monitor"] },
    { action: "allow", names: [...JUDGES, "echo"], operations: [allowed, "monitor"] },
    { action: "allow", pid: true, operations: [allowed, "reply", "monitor", "link"] },
    { action: "deny" },
  ];
}

/** Keeps what the bridge says about connections that it closed. */
function logger(log: string[]): Logger {
  const keep = (fields: Readonly<Record<string, unknown>>, message: string): void => {
    if (fields["operation"] !== undefined) return;
    log.push(`${message}: ${inspect(fields, { breakLength: Number.POSITIVE_INFINITY })}`);
    if (log.length > 100) log.shift();
  };
  return { debug: () => undefined, info: () => undefined, warn: keep, error: keep };
}

async function problemsOf(beam: Beam): Promise<string> {
  try {
    const broken = await beam.eval("isthmus_judge:broken()");
    return broken === "[]" ? "" : broken;
  } catch (error) {
    return beam.running ? String(error) : `the VM has stopped: ${beam.output.slice(-300)}`;
  }
}

/** A BEAM that says what it reads in a message, given as hexadecimal digits. */
export async function startReader(): Promise<{ read(body: string): Promise<string>; stop(): Promise<void> }> {
  const epmd = await startEpmd();
  const start = (): Promise<Beam> =>
    startBeam({ name: "reader@127.0.0.1", cookie: "reader", epmdPort: epmd.port });
  let beam = await start();
  return {
    async read(body) {
      try {
        return await beam.eval(`catch binary_to_term(binary:decode_hex(<<"83${body}">>))`);
      } catch {
        if (!beam.running) beam = await start();
        return "a BEAM cannot read it";
      }
    },
    async stop() {
      await beam.kill();
      await epmd.stop();
    },
  };
}
