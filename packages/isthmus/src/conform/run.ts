// Runs `isthmus conform`. We act as a node, send the tested node valid and invalid bytes, and compare its
// reactions with OTP's. Many cases need an "echo process" on that node, which answers each `gen_server:call`
// with the request.

import { flagNames } from "@isthmus/dist-handshake";
import { isIsthmusError } from "@isthmus/wire";
import { isthmusError } from "../errors.ts";
import { printable } from "../printable.ts";
import { type Beam, startEcho } from "./beam.ts";
import { type Case, hasFault } from "./case.ts";
import { nameMessage, proceed, readStatus } from "./handshake.ts";
import { NotAsked, Peer } from "./peer.ts";
import { raw, tuple } from "./terms.ts";
import type { Line } from "./transcript.ts";
import { type Access, homeFor, MIN_WAIT_MS, openSocket, type Subject, Trial } from "./trial.ts";
import { Deviation } from "./wire.ts";

/** Which cases to run against which node. */
export interface RunOptions extends Access {
  readonly cases: readonly Case[];
  /** The registered name of the echo process, for a node that is not a BEAM. */
  readonly process: string | undefined;
  /** The tick time (`net_ticktime`) to assume if the node is not a BEAM. */
  readonly tickSeconds: number;
  readonly slow: boolean;
  readonly dangerous: boolean;
  readonly onStart?: ((node: NodeFacts) => void) | undefined;
  readonly onResult?: ((result: Result) => void) | undefined;
}

/** What we learn about the node before the first case. */
export interface NodeFacts {
  readonly node: string;
  readonly flags: readonly string[];
  /** The OTP release, if the node is a BEAM. */
  readonly otp?: string;
  readonly erts?: string;
  readonly process?: string;
}

/** `known` means that the failure is a known bug of this BEAM version. */
export type Outcome = "passed" | "failed" | "known" | "not asked";

/** The result of one case. */
export interface Result extends Pick<Case, "number" | "says" | "since"> {
  readonly outcome: Outcome;
  /** What the node did, or why the case was skipped. */
  readonly reason?: string;
  readonly bytes: readonly Line[];
}

/** The results of all cases for one node. */
export interface Report extends NodeFacts {
  /** If the node stopped answering, the number of the last case that ran. */
  readonly endedBy?: string;
  readonly results: readonly Result[];
}

/** How many runs can test one BEAM at the same time. Each uses its own prefix for node names. */
const SLOTS = 8;

/**
 * Runs the cases against a node, one after the other.
 * @throws IsthmusError `CONFORM_UNREACHABLE`, with the exchanged bytes in `context.bytes`, or a TLS error
 */
export async function runCases(options: RunOptions): Promise<Report> {
  const { subject, facts, beam, first } = await inspectNode(options);
  options.onStart?.(facts);
  const results: Result[] = [];
  let endedBy: string | undefined;
  try {
    for (const one of options.cases) {
      const { number, says, since, onRequest, fault } = one;
      const trial = new Trial(subject, number);
      let verdict: Pick<Result, "outcome" | "reason">;
      if (endedBy !== undefined) verdict = notAsked(`The node stopped answering after case ${endedBy}.`);
      else if (onRequest === "slow" && !options.slow)
        verdict = notAsked("This case waits for a timeout on the node. Run it with --slow.");
      else if (onRequest === "dangerous" && !options.dangerous)
        verdict = notAsked("This case crashes some nodes. Run it with --dangerous.");
      else {
        verdict = await judge(trial, one.ask).finally(() => trial.end());
        // A crash also closes the connection and could look like a pass, so check that the node still
        // answers.
        const after = await tidyUp(subject, trial.workers);
        if (after !== undefined) {
          endedBy = number;
          verdict = { outcome: "failed", reason: `The node stopped answering after this case. ${after}` };
        }
        if (verdict.outcome === "failed" && fault && beam && hasFault(fault, beam.erts))
          verdict = { outcome: "known", reason: `${verdict.reason} ${fault.fixed}` };
      }
      const result = { number, says, since, ...verdict, bytes: trial.transcript.lines };
      results.push(result);
      options.onResult?.(result);
    }
  } finally {
    await first.end();
  }
  return { ...facts, ...(endedBy !== undefined && { endedBy }), results };
}

function notAsked(reason: string): Pick<Result, "outcome" | "reason"> {
  return { outcome: "not asked", reason };
}

async function judge(trial: Trial, ask: Case["ask"]): Promise<Pick<Result, "outcome" | "reason">> {
  try {
    await ask(trial);
    return { outcome: "passed" };
  } catch (error) {
    if (error instanceof NotAsked) return notAsked(error.message);
    if (error instanceof Deviation || isIsthmusError(error))
      return { outcome: "failed", reason: error.message };
    throw error;
  }
}

/**
 * Stops the workers that a case has started.
 * @returns an error message if the node no longer answers
 */
async function tidyUp(subject: Subject, workers: readonly Buffer[]): Promise<string | undefined> {
  const trial = new Trial({ ...subject, timeoutMs: Math.max(subject.timeoutMs, MIN_WAIT_MS) }, "after");
  const attempt = () =>
    judge(trial, async () => {
      const peer = await trial.connect();
      for (const worker of workers)
        peer.send(peer.controlTo(worker), peer.request(peer.newRef(), tuple("stop", "normal")));
      if (subject.process !== undefined) await trial.answers(peer);
      await peer.close();
    });
  // Try a second time, with a new node name. The node may be busy, or may not have dropped our previous
  // connection yet.
  const verdict = (await attempt()).outcome === "passed" ? undefined : await attempt();
  await trial.end();
  return verdict?.reason;
}

/**
 * Makes the first connection and finds out what kind of node this is. On a BEAM the connection stays open, to
 * keep the echo process alive.
 */
async function inspectNode(
  options: RunOptions,
): Promise<{ subject: Subject; facts: NodeFacts; beam: Beam | undefined; first: Trial }> {
  let first: Trial | undefined;
  let advice = "Check that the node is running and that the address is correct.";
  try {
    for (let slot = 1; ; slot++) {
      const socket = await openSocket(options);
      const base = {
        ...options,
        prefix: `conform${slot}`,
        home: homeFor(options.node, socket),
        answersPing: true,
      };
      first = new Trial(base, "first");
      const [wire, local] = [first.adopt(socket), first.local()];
      advice = "Check that the node supports the OTP 23 handshake. If the node uses TLS, pass --tls-ca.";
      wire.frame(nameMessage(local));
      const status = await readStatus(wire);
      if ((status === "alive" || status === "nok") && slot < SLOTS) {
        if (status === "alive") wire.frame(raw("sfalse"));
        await first.end();
        continue;
      }
      advice = `Check the cookie. If the node restricts who may connect, allow names such as ${local.name}.`;
      const peer = new Peer(wire, local, await proceed(wire, local, status));
      advice = "Use that name instead.";
      if (peer.node.name !== options.node)
        throw new Deviation(`The node at this address is ${peer.node.name}.`);

      const name = `isthmus_${base.prefix}`;
      const beam = await startEcho(peer, name);
      const process = beam === undefined ? options.process : name;
      let subject = { ...base, process, tickSeconds: beam?.tickSeconds ?? options.tickSeconds };
      if (beam === undefined) {
        // A simple node may serve only one connection at a time.
        await peer.close();
        advice = `The process "${process}" must answer each gen_server:call by returning the request unchanged.`;
        first = new Trial(subject, "echo");
        await first.answers(await first.connect()).catch((error: unknown) => {
          if (process !== undefined) throw error;
          subject = { ...subject, answersPing: false };
        });
        await first.end();
      }
      const facts = {
        node: options.node,
        flags: flagNames(peer.node.flags),
        ...(beam && { otp: beam.release, erts: beam.erts }),
        ...(process !== undefined && { process }),
      };
      return { subject, facts, beam, first };
    }
  } catch (error) {
    await first?.end();
    if (!(error instanceof Deviation)) throw error;
    throw isthmusError(
      "CONFORM_UNREACHABLE",
      printable(`${options.node} cannot be tested. ${error.message} ${advice}`),
      {
        context: { node: options.node, bytes: first?.transcript.lines ?? [] },
      },
    );
  }
}
