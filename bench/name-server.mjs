// A minimal DNS server for the benchmarks. Set `isSilent` to simulate an outage.
import { createSocket } from "node:dgram";
import { once } from "node:events";

const A = 1;
const NO_SUCH_NAME = 0x8183;
const FOUND = 0x8180;

export class NameServer {
  isSilent = false;

  /** @param hosts IPv4 addresses by host name */
  constructor(address, hosts = {}) {
    Object.assign(this, { address, hosts });
  }

  async start() {
    this.socket = createSocket("udp4", (query, { port, address }) => {
      if (!this.isSilent) this.socket.send(this.#answer(query), port, address);
    });
    this.socket.bind(53, this.address);
    await once(this.socket, "listening");
  }

  #answer(query) {
    const labels = [];
    let at = 12;
    for (; query[at] > 0; at += query[at] + 1)
      labels.push(query.toString("latin1", at + 1, at + 1 + query[at]));
    const found = this.hosts[labels.join(".").toLowerCase()];
    const isAsked = found !== undefined && query.readUInt16BE(at + 1) === A;
    // The response repeats the question, and adds one record that points to its name, with class IN and a TTL
    // of 0.
    const question = Buffer.from(query.subarray(0, at + 5));
    question.writeUInt16BE(found === undefined ? NO_SUCH_NAME : FOUND, 2);
    for (const [i, count] of [1, isAsked ? 1 : 0, 0, 0].entries()) question.writeUInt16BE(count, 4 + 2 * i);
    if (!isAsked) return question;
    return Buffer.concat([
      question,
      Buffer.from([0xc0, 12, 0, A, 0, 1, 0, 0, 0, 0, 0, 4, ...found.split(".")]),
    ]);
  }
}
