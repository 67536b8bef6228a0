import { describe, expect, it } from "vitest";
import { acceptingProof, type Credentials, dialingProof } from "../src/authentication.ts";
import { decodeHello, decodeMessage, encodeMessage } from "../src/codec.ts";
import { type AcceptedLink, AcceptingHandshake, DialingHandshake, type Handshake } from "../src/handshake.ts";
import { trunkLimits } from "../src/limits.ts";
import { KIND, type SessionTerms, type TrunkVersion } from "../src/protocol.ts";
import { SECRET, TwoSites } from "./two-sites.ts";

const limits = trunkLimits();
const session = Buffer.alloc(16, 7);
const secret = (text = SECRET): Credentials => ({ secret: Buffer.from(text), certificate: false });

interface Setup {
  readonly dialing?: Credentials;
  readonly accepting?: Credentials;
  readonly dialingNames?: readonly string[];
  readonly acceptingNames?: readonly string[];
  readonly versions?: readonly TrunkVersion[];
  readonly offered?: readonly TrunkVersion[];
  readonly peer?: string;
  readonly known?: string;
  readonly link?: string;
  readonly resume?: number;
}

function setUp(setup: Setup = {}) {
  let started: SessionTerms | undefined;
  const accepted: AcceptedLink = {
    site: "south",
    metadata: Buffer.from("of south"),
    limits: trunkLimits({ graceMs: 7000, windowBytes: 300_000 }),
    start: (resume, terms) => {
      started = terms;
      return { session, resumed: resume !== undefined, acknowledged: resume === undefined ? 0 : 44 };
    },
  };
  const dialing = new DialingHandshake({
    site: "north",
    link: "a",
    limits,
    metadata: Buffer.from("of north"),
    peer: setup.peer ?? "south",
    credentials: setup.dialing ?? secret(),
    resume: setup.resume === undefined ? undefined : { session, acknowledged: setup.resume },
    certificateNames: setup.acceptingNames,
    ...(setup.offered === undefined ? {} : { versions: setup.offered }),
  });
  const accepting = new AcceptingHandshake({
    site: "south",
    limits,
    lookup: (site, link) => ({
      credentials: site === (setup.known ?? "north") ? (setup.accepting ?? secret()) : undefined,
      link: site === (setup.known ?? "north") && link === (setup.link ?? "a") ? accepted : undefined,
    }),
    certificateNames: setup.dialingNames,
    ...(setup.versions === undefined ? {} : { versions: setup.versions }),
  });
  return { dialing, accepting, started: () => started };
}

/** Runs a handshake to the end and returns its messages. If either side throws, so does this. */
function run(dialing: Handshake, accepting: Handshake): Buffer[] {
  const messages: Buffer[] = [];
  let next: Buffer | undefined = dialing.first;
  for (let to: Handshake = accepting; next !== undefined; to = to === accepting ? dialing : accepting) {
    messages.push(next);
    next = to.receive(next);
  }
  return messages;
}

describe("the handshake", () => {
  it("ends with the same session on both sides, and never sends the secret", () => {
    const { dialing, accepting, started } = setUp();
    const messages = run(dialing, accepting);
    expect(messages.map((message) => decodeMessage(message)[0])).toEqual([1, 1, 2, 3, 4]);
    expect(dialing.established).toMatchObject({ session, resumed: false, acknowledged: 0 });
    expect(accepting.established).toMatchObject({ session, resumed: false, acknowledged: 0 });
    expect(dialing.established!.terms).toEqual({
      version: [2, 0],
      windowBytes: 300_000,
      graceMs: 7000,
      metadata: Buffer.from("of south"),
    });
    expect(started()).toMatchObject({ windowBytes: 300_000, metadata: Buffer.from("of north") });
    expect(Buffer.concat(messages).includes(SECRET)).toBe(false);
  });

  it("resumes: each side learns what the other has acknowledged", () => {
    const { dialing, accepting } = setUp({ resume: 33 });
    run(dialing, accepting);
    expect(dialing.established).toMatchObject({ resumed: true, acknowledged: 44 });
    expect(accepting.established).toMatchObject({ resumed: true, acknowledged: 33 });
  });

  it.each([
    ["when it asked for a new one", undefined],
    ["when it asked for another one", 33],
  ])("the dialing side refuses a resumed session %s", (_when, resume) => {
    const { dialing, accepting } = setUp({ resume });
    const hello = accepting.receive(dialing.first)!;
    dialing.receive(hello);
    // The proof is valid, so only the session is wrong.
    const state = { session: Buffer.alloc(16, 8), resumed: true, acknowledged: 44 };
    const proof = acceptingProof(Buffer.from(SECRET), { dialing: dialing.first, accepting: hello }, state);
    const welcome = encodeMessage(KIND.WELCOME, state.session, true, 44, proof);
    expect(() => dialing.receive(welcome)).toThrow(/resumed a session that we did not ask to resume/);
    expect(dialing.established).toBeUndefined();
  });

  const refused = (setup: Setup): unknown => {
    const { dialing, accepting } = setUp(setup);
    try {
      run(dialing, accepting);
      return "established";
    } catch (error) {
      return (error as { code?: string }).code;
    } finally {
      expect(accepting.established === undefined || dialing.established !== undefined).toBe(true);
    }
  };

  it.each<[string, Setup, string]>([
    ["a wrong secret", { dialing: secret("another secret of 16 bytes") }, "TRUNK_AUTHENTICATION"],
    ["a stranger", { known: "west" }, "TRUNK_AUTHENTICATION"],
    ["a link that it does not have", { link: "b" }, "TRUNK_LINK_UNKNOWN"],
    ["a site that is not the one that was called", { peer: "west" }, "TRUNK_SITE"],
    [
      "no version in common",
      {
        offered: [
          [3, 1],
          [1, 0],
        ],
      },
      "TRUNK_VERSION",
    ],
    ["an accepting site that is too old", { versions: [[1, 0]] }, "TRUNK_VERSION"],
    [
      "no secret on the accepting side",
      { accepting: { secret: undefined, certificate: true } },
      "TRUNK_AUTHENTICATION",
    ],
    [
      "no secret on the dialing side",
      { dialing: { secret: undefined, certificate: true } },
      "TRUNK_AUTHENTICATION",
    ],
    [
      "a certificate of another site",
      { accepting: { ...secret(), certificate: true }, dialingNames: ["west"] },
      "TRUNK_AUTHENTICATION",
    ],
    [
      "no certificate of the accepting site",
      { dialing: { ...secret(), certificate: true } },
      "TRUNK_AUTHENTICATION",
    ],
  ])("refuses %s", (_what, setup, code) => {
    expect(refused(setup)).toBe(code);
  });

  it("accepts certificates instead of a secret", () => {
    const certificate = { secret: undefined, certificate: true };
    const names = { dialingNames: ["north"], acceptingNames: ["other", "south"] };
    expect(refused({ dialing: certificate, accepting: certificate, ...names })).toBe("established");
  });

  it("chooses the highest version that both speak, with the lower minor number", () => {
    const { dialing, accepting } = setUp({
      offered: [
        [1, 0],
        [2, 7],
        [9, 9],
      ],
      versions: [
        [1, 3],
        [2, 4],
      ],
    });
    run(dialing, accepting);
    expect(accepting.established!.terms.version).toEqual([2, 4]);
    expect(dialing.established!.terms.version).toEqual([2, 4]);
  });

  it("a proof is valid in its own handshake only, and for its own side", () => {
    const first = setUp();
    const [, , proof] = run(first.dialing, first.accepting);
    const second = setUp();
    second.accepting.receive(second.dialing.first);
    expect(() => second.accepting.receive(proof!)).toThrow(
      expect.objectContaining({ code: "TRUNK_AUTHENTICATION" }),
    );
    const key = Buffer.from(SECRET);
    const transcript = { dialing: Buffer.from("a"), accepting: Buffer.from("b") };
    const proofs = [
      dialingProof(key, transcript),
      dialingProof(key, { dialing: Buffer.from("ab"), accepting: Buffer.alloc(0) }),
      acceptingProof(key, transcript, { session, resumed: false, acknowledged: 0 }),
      acceptingProof(key, transcript, { session, resumed: true, acknowledged: 0 }),
      acceptingProof(key, transcript, { session, resumed: true, acknowledged: 1 }),
    ].map((one) => one.toString("hex"));
    expect(new Set(proofs).size).toBe(5);
  });

  it("detects a HELLO or a WELCOME that was modified in transit", () => {
    const { dialing, accepting } = setUp();
    const hello = decodeHello(decodeMessage(dialing.first));
    const changed = encodeMessage(KIND.HELLO, { ...hello, resume: undefined, grace: 0 });
    const answer = accepting.receive(changed)!;
    const proof = dialing.receive(answer);
    expect(() => accepting.receive(proof)).toThrow(expect.objectContaining({ code: "TRUNK_AUTHENTICATION" }));

    const other = setUp();
    const welcome = other.accepting.receive(
      other.dialing.receive(other.accepting.receive(other.dialing.first)!),
    )!;
    const [kind, , resumed, acknowledged, given] = decodeMessage(welcome);
    expect(() =>
      other.dialing.receive(encodeMessage(kind, Buffer.alloc(16, 8), resumed, acknowledged, given)),
    ).toThrow(expect.objectContaining({ code: "TRUNK_AUTHENTICATION" }));
  });

  it("refuses a message that is out of sequence", () => {
    const hostile = [
      Buffer.alloc(0),
      Buffer.from([0xc1]),
      Buffer.alloc(5000, 0x91),
      encodeMessage(KIND.READY),
      encodeMessage(KIND.HELLO),
      encodeMessage(KIND.HELLO, 5),
      encodeMessage(KIND.HELLO, {}),
      encodeMessage(KIND.WELCOME, session, true, 1, session),
      Buffer.alloc(100),
      Buffer.concat([encodeMessage(KIND.PROOF, session), encodeMessage(KIND.READY)]),
      Buffer.from([0xdc, 0xff, 0xff]),
      Buffer.from([0xdf, 0xff, 0xff, 0xff, 0xff]),
    ];
    for (const message of hostile) {
      const { dialing, accepting } = setUp();
      expect(() => accepting.receive(message)).toThrow(expect.objectContaining({ code: "TRUNK_PROTOCOL" }));
      expect(() => dialing.receive(message)).toThrow(expect.objectContaining({ code: "TRUNK_PROTOCOL" }));
      const second = setUp().accepting;
      second.receive(setUp().dialing.first);
      expect(() => second.receive(message)).toThrow(
        expect.objectContaining({ code: expect.stringMatching(/^TRUNK_/) }),
      );
    }
  });

  it("reports why it was refused, but no unknown codes or control characters", () => {
    const said = (code: string, text: string): unknown => {
      try {
        setUp().dialing.receive(encodeMessage(KIND.GOODBYE, code, text));
        return undefined;
      } catch (error) {
        return error;
      }
    };
    expect(said("TRUNK_VERSION", "Upgrade.")).toMatchObject({
      code: "TRUNK_VERSION",
      message: "The remote site ended the trunk: Upgrade.",
    });
    expect(said("LEASE_LOST", "a\nb")).toMatchObject({
      code: "TRUNK_CLOSED",
      message: "The remote site ended the trunk: (its reason contains unprintable characters)",
    });
  });
});

describe("a trunk with an incompatible peer", () => {
  it("is refused, and keeps trying", async () => {
    const sites = new TwoSites({ secret: "another secret, also long" });
    await sites.pass(5000);
    expect([sites.north.lines, sites.south.lines]).toEqual([[], []]);
    expect(sites.acceptor.refused.get("TRUNK_AUTHENTICATION")).toBeGreaterThan(2);
  });

  it("gives up a handshake that does not finish", async () => {
    const sites = new TwoSites();
    await sites.turn();
    const stuck = sites.cable!;
    stuck.settle = () => false;
    await sites.pass(10_000, 1000);
    expect([stuck.dialing.closed, stuck.accepting.closed]).toEqual([true, true]);
    expect(sites.acceptor.refused.get("TRUNK_UNREACHABLE")).toBe(1);
    await sites.pass(1000);
    expect(sites.north.lines).toEqual(["up"]);
  });

  it.each([
    ["a short secret", { secret: "short" }],
    ["neither secret nor certificate", { secret: undefined }],
    ["a bad limit", { limits: { windowBytes: 5 } }],
    ["its own name", { peer: "north" }],
    ["no name", { peer: "" }],
    ["no address", { open: [] }],
    ["a link without a name", { link: "" }],
    ["too much metadata", { metadata: Buffer.alloc(1025) }],
  ])("does not start with %s", (_what, options) => {
    expect(() => new TwoSites(options as object)).toThrow(
      expect.objectContaining({ code: "TRUNK_OPTIONS_INVALID" }),
    );
  });
});
