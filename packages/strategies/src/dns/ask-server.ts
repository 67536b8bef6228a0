import { randomInt } from "node:crypto";
import { createSocket } from "node:dgram";
import { on, once } from "node:events";
import { connect, isIPv6 } from "node:net";
import { type DecodedPacket, decode, encode, type Packet, RECURSION_DESIRED, streamEncode } from "dns-packet";

/** The address of a name server. */
export interface ServerAddress {
  readonly host: string;
  readonly port: number;
}

/** The reply of a name server. `rcode` is missing in the types of the package. */
export type Reply = DecodedPacket & { readonly rcode: string };

/** Longest answer over UDP that no usual path fragments (DNS flag day 2020). */
const UDP_BYTES = 1232;
const EDNS = { extendedRcode: 0, ednsVersion: 0, flags: 0, flag_do: false, options: [] };
const TRUNCATED = 0x0200;
const RCODE = 0x000f;
/** FORMERR and NOTIMP. */
const WITHOUT_EDNS = [1, 4];
/** Consul leaves out what does not fit, and does not mark the answer as truncated. A longer one is asked for again over TCP. */
const SURE_BYTES = 400;
/** Some firewalls let no TCP through. */
const TCP_MS = 500;

/**
 * Asks one name server: over UDP, and over TCP when the answer is longer. Without TCP the reply can be truncated.
 * @throws the error of the socket, or an `AbortError`
 */
export async function askServer(
  server: ServerAddress,
  name: string,
  type: "A" | "AAAA" | "SRV",
  signal: AbortSignal,
  withEdns = true,
): Promise<Reply> {
  const query: Packet = {
    ...{ type: "query", id: randomInt(0x1_0000), flags: RECURSION_DESIRED },
    questions: [{ name, type, class: "IN" }],
    additionals: withEdns ? [{ type: "OPT", name: ".", udpPayloadSize: UDP_BYTES, ...EDNS }] : [],
  };
  const socket = createSocket(isIPv6(server.host) ? "udp6" : "udp4");
  try {
    // a connected socket checks the source, and reports a closed port
    socket.connect(server.port, server.host);
    await once(socket, "connect", { signal });
    const messages = on(socket, "message", { signal });
    socket.send(encode(query));
    for await (const [bytes] of messages as AsyncIterable<[Buffer]>) {
      if (bytes.length < 4 || bytes.readUInt16BE(0) !== query.id) continue;
      const flags = bytes.readUInt16BE(2);
      // a server without EDNS, which often repeats no question (RFC 6891, section 7)
      if (withEdns && WITHOUT_EDNS.includes(flags & RCODE))
        return await askServer(server, name, type, signal, false);
      const reply = read(bytes, query);
      if ((flags & TRUNCATED) !== 0) {
        // its last record may be incomplete, which makes it unreadable
        if (!reply?.answers?.length) break;
        return await askAgain(server, query, signal).catch(() => reply);
      }
      if (reply === undefined) continue;
      if (bytes.length <= SURE_BYTES) return reply;
      const whole = askAgain(server, query, AbortSignal.any([signal, AbortSignal.timeout(TCP_MS)]));
      return await whole.catch(() => reply);
    }
  } finally {
    socket.close();
  }
  return askAgain(server, query, signal);
}

/** Over TCP (RFC 7766). */
async function askAgain(server: ServerAddress, query: Packet, signal: AbortSignal): Promise<Reply> {
  const socket = connect({ ...server, signal });
  socket.write(streamEncode(query));
  let received = Buffer.alloc(0);
  for await (const chunk of socket as AsyncIterable<Buffer>) {
    // a message has at most 65,535 bytes, so this stays small
    received = Buffer.concat([received, chunk]);
    const end = received.length < 2 ? 2 : 2 + received.readUInt16BE(0);
    if (received.length < end || end === 2) continue;
    const reply = read(received.subarray(2, end), query);
    if (reply !== undefined) return reply;
    break;
  }
  throw new Error("the answer over TCP is invalid");
}

/** @returns undefined for a message that does not answer `query` (RFC 5452, section 9.1) */
function read(bytes: Buffer, { id, questions }: Packet): Reply | undefined {
  try {
    const reply = decode(bytes) as Reply;
    const [asked, question] = [questions![0]!, reply.questions?.[0]];
    const isSame = question?.type === asked.type && question.name.toLowerCase() === asked.name.toLowerCase();
    return reply.type === "response" && reply.id === id && isSame ? reply : undefined;
  } catch {
    return undefined;
  }
}
