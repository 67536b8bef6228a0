// `ISTHMUS_TRACE=signals`: each signal of each connection on stderr, one line each.
import type { Duplex } from "node:stream";
import type { Cookie, HandshakeOutcome } from "@isthmus/dist-handshake";
import { atom, inspectTerm, type Term, TermReader } from "@isthmus/etf";
import { FrameSplitter } from "@isthmus/wire";
import { FrameReader } from "../channel/frame-reader.ts";
import { SIGNAL, signalName } from "../channel/opcodes.ts";
import type { Signal } from "../channel/signal.ts";
import type { ConnectionSink } from "./connection.ts";

/** Characters that are printed of addresses and body. */
const LENGTH = 400;
/** Larger bodies are not decoded. */
const MAX_BODY_BYTES = 64 * 1024;
/** A cookie that starts within the printed characters must be whole to be found: 255 bytes, as numbers with commas. */
const COOKIE_LENGTH = 255 * 5;

/** The cookies of all traced connections: a bridge forwards what one cluster sends to another. */
const cookies = new Set<Cookie>();
const terms = new TermReader();

/**
 * Prints the signals of a connection, if `ISTHMUS_TRACE` asks for it. Call it before the connection is made.
 * @param cookiesOf the cookies that may be used with the peer; they are replaced where a body has one
 * @returns the sink for the connection: `sink` itself when nothing is traced
 */
export function traced(
  sink: ConnectionSink,
  stream: Duplex,
  outcome: HandshakeOutcome,
  cookiesOf: (peer: string) => readonly Cookie[],
): ConnectionSink {
  if (process.env["ISTHMUS_TRACE"] !== "signals") return sink;
  for (const cookie of cookiesOf(outcome.peer)) cookies.add(cookie);
  const { localName, peer, flags } = outcome;

  // what is sent is read again from the bytes, so that the code which writes them knows nothing of this
  const reader = new FrameReader(atom(localName), flags);
  const splitter = new FrameSplitter({
    lengthBytes: 4,
    maxFrameBytes: 0xffff_ffff,
    onFrame: (bytes, start, end) => {
      if (start === end) return; // a tick
      try {
        const signal = reader.read(bytes, start, end);
        if (signal !== undefined) print(`${localName} -> ${peer}`, signal);
      } catch (error) {
        process.stderr.write(`${localName} -> ${peer} ${end - start} bytes: ${(error as Error).message}\n`);
      }
    },
  });
  const write = stream.write.bind(stream);
  stream.write = (bytes: Buffer) => {
    splitter.push(bytes);
    return write(bytes);
  };

  return {
    signal: (connection, signal) => {
      print(`${localName} <- ${peer}`, signal);
      sink.signal(connection, signal);
    },
    writable: (connection) => sink.writable(connection),
    closed: (connection, reason) => sink.closed(connection, reason),
  };
}

function print(direction: string, signal: Signal): void {
  const { kind } = signal;
  const from = kind === SIGNAL.SPAWN_REPLY ? signal.result : (signal.from ?? signal.groupLeader);
  const to = kind === SIGNAL.SPAWN_REQUEST ? signal.module : signal.to;
  let text = `from ${show(from)} to ${show(to)}${bodyOf(signal)}`;
  for (const cookie of cookies) text = cookie.redact(text);
  if (text.length > LENGTH) text = `${text.slice(0, LENGTH)}...`;
  process.stderr.write(`${direction} ${signalName(kind)} ${text}\n`);
}

function show(address: Term | undefined): string {
  return address === undefined ? "unknown" : inspectTerm(address);
}

function bodyOf(signal: Signal): string {
  if (signal.bodyEnd === 0) return "";
  const length = signal.bodyEnd - signal.bodyStart + signal.missingBytes;
  if (length > MAX_BODY_BYTES) return `: ${length} bytes`;
  try {
    terms.reset(signal.bytes, signal.bodyStart, signal.bodyEnd, signal.atomRefs);
    return `: ${inspectTerm(terms.term(), { maxLength: LENGTH + COOKIE_LENGTH })}`;
  } catch (error) {
    return `: ${length} bytes that cannot be decoded: ${(error as Error).message}`;
  }
}
