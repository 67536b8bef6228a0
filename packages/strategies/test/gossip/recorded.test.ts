// Heartbeats that libcluster 3.6.1's two gossip strategies have sent on OTP 25.
import { afterEach, describe, expect, it, vi } from "vitest";
import { AuthenticatedFormat } from "../../src/authenticated-gossip/format.ts";
import { heartbeatKey, sealHeartbeat } from "../../src/authenticated-gossip/packet.ts";
import { plainFormat } from "../../src/gossip/packet.ts";

const NODE = "a@10.77.0.2";
const SELF = "me@127.0.0.1";
const SECRET = "s3crët-€";
const MAX_SKEW = 30_000;
const ACCEPTED = { kind: "heartbeat", node: NODE };

/** `at` is when the packet arrived. */
const AUTHENTICATED = [
  {
    from: "a secret",
    secret: SECRET,
    at: 1_798_929_705_546,
    hex: "4c43414701517b7b31386b0f11086df4cc0381c156e8590e75c44fcca76dc772555683d7c609534e1aba4566dea26335a1bdf1d7",
  },
  {
    from: "a cookie",
    secret: "biscuit",
    at: 1_798_929_792_247,
    hex: "4c434147017c01bf899c4fc653bfdd904d2f542aef09ca1b4107200d246ae88dc776ed57d99316800d72d8c79266c8841c09db84",
  },
  {
    from: "a cookie in Latin-1",
    secret: "crème",
    at: 1_798_929_912_731,
    hex: "4c434147018a58c0eda2522b8a2702564fd8a6630517f6e9560b9ffa25fe8490a204d22b0895aed44886cc1eb77bca7359d1007c",
  },
];

afterEach(() => vi.restoreAllMocks());

function receiver(secret: string, now: number) {
  const time = vi.spyOn(Date, "now").mockReturnValue(now);
  const keys = [heartbeatKey(secret)];
  const format = new AuthenticatedFormat({ keys: () => keys, keyAdvice: "", maxClockSkew: MAX_SKEW });
  return { time, receive: (packet: Buffer) => format.decode(packet, SELF) };
}

describe.each(AUTHENTICATED)("an authenticated heartbeat with the key of $from", ({ secret, at, hex }) => {
  const packet = Buffer.from(hex, "hex");

  it("is accepted once", () => {
    const { receive } = receiver(secret, at);
    expect(receive(packet)).toEqual(ACCEPTED);
    expect(receive(packet).kind).toBe("replayed");
  });

  it("is rejected if any one byte changes, or if its length does", () => {
    const { receive } = receiver(secret, at);
    const kinds = new Set([receive(Buffer.concat([packet, Buffer.of(0)])).kind]);
    for (let index = 0; index < packet.length; index++) {
      kinds.add(receive(packet.subarray(0, index)).kind);
      for (let bit = 0; bit < 8; bit++) {
        const changed = Buffer.from(packet);
        changed[index] ^= 1 << bit;
        kinds.add(receive(changed).kind);
      }
    }
    expect([...kinds].sort()).toEqual(["foreign", "malformed", "undecryptable"]);
    expect(receive(packet), "the receiver is still fresh").toEqual(ACCEPTED);
  });

  it("is rejected with another key, or at another time", () => {
    expect(receiver(`${secret} `, at).receive(packet).kind).toBe("undecryptable");
    for (const now of [at - 2 * MAX_SKEW, at + 2 * MAX_SKEW])
      expect(receiver(secret, now).receive(packet).kind).toBe("skewed");
  });
});

describe("the time in an authenticated heartbeat", () => {
  const NOW = 1_000_000;
  const sent = (time: number, node = NODE) => sealHeartbeat({ node, time }, heartbeatKey(SECRET));

  it.each([
    [-MAX_SKEW - 1, "skewed"],
    [-MAX_SKEW, "heartbeat"],
    [MAX_SKEW, "heartbeat"],
    [MAX_SKEW + 1, "skewed"],
  ])("is %i ms off: %s", (skew, kind) => {
    expect(receiver(SECRET, NOW).receive(sent(NOW + skew)).kind).toBe(kind);
  });

  it("must be later than that name's last", () => {
    const { receive } = receiver(SECRET, NOW);
    const packets = [sent(NOW), sent(NOW - 1), sent(NOW), sent(NOW - 1, "b@h"), sent(NOW + 1)];
    const kinds = packets.map((packet) => receive(packet).kind);
    expect(kinds).toEqual(["heartbeat", "replayed", "replayed", "heartbeat", "heartbeat"]);
  });

  it("is remembered for as long as a replay would be on time", () => {
    const { receive, time } = receiver(SECRET, NOW);
    const early = sent(NOW + MAX_SKEW);
    expect(receive(early)).toEqual(ACCEPTED);
    for (let now = NOW; now <= NOW + 3 * MAX_SKEW; now += 1000) {
      time.mockReturnValue(now);
      expect(receive(sent(now, "b@h")).kind).toBe("heartbeat");
      expect(receive(early).kind).not.toBe("heartbeat");
    }
  });
});

it.each([
  [
    SECRET,
    "2f2bb1c34d6ccc103e2022cbc733be7aa8fc9b6119e33b98c13194a2859a83bf3ddc08de2a5f84e1e29a7ecd42f89d08827466bd13bbd6631f3b14aba25e9d54",
  ],
  [undefined, "6865617274626561743a3a8374000000016400046e6f646564000b614031302e37372e302e32"],
])("a plain heartbeat with the secret %s is accepted only by plain gossip", (secret, hex) => {
  const packet = Buffer.from(hex, "hex");
  expect(plainFormat(secret).decode(packet, SELF)).toEqual(ACCEPTED);
  expect(receiver(SECRET, 0).receive(packet).kind).toBe("foreign");
});
