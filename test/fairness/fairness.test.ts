// Whatever one node does, no call, link or monitor of the others fails. How long they wait is measured by
// bench/fairness.mjs.
import { fileURLToPath } from "node:url";
import { afterAll, afterEach, beforeEach, describe, expect, it } from "vitest";
import { isNightly } from "../support/nightly.ts";
import { requireOtp } from "../support/peers.ts";
import { ENVIRONMENT } from "../support/tidy.ts";
import { MISBEHAVIOURS, type Misbehaviour } from "./misbehaviours.ts";
import { Scene } from "./scene.ts";

const HOME = fileURLToPath(new URL("../../.test-cache/home", import.meta.url));
/**
 * A healthy node that takes a feed is only the benchmark's baseline for a frozen one, and its feed never
 * ends.
 */
const KINDS = (Object.keys(MISBEHAVIOURS) as Misbehaviour[]).filter((kind) => kind !== "takes a feed");
/** A frozen node is disconnected only after real timeouts, which can take minutes on a busy machine. */
const LIMIT_MS = 600_000;
const MIB = 2 ** 20;
/** New atoms that one cluster may bring to a node, and some that the node makes itself. */
const MAX_ATOMS = 110_000;
/** What a bridge needs by itself, and the longest messages while they are read, copied and sent. */
const BASE_MEMORY = 600 * MIB;
/** What may wait for a node. */
const WAITING = 64 * MIB;

describe.each(isNightly ? (["bridge", "trunk"] as const) : (["bridge"] as const))("through a %s", (way) => {
  let scene: Scene | undefined;
  let atoms = 0;
  const stop = async (): Promise<void> => {
    await scene?.stop();
    scene = undefined;
  };

  beforeEach(async () => {
    if (scene !== undefined) return;
    const { erl, ebin } = requireOtp();
    scene = await Scene.start({
      way,
      erl,
      ebin,
      count: 100_000,
      env: { ...ENVIRONMENT, HOME },
      modules: { bridge: "@isthmus/bridge", trunk: "@isthmus/trunk" },
    });
    atoms = await scene.ask("atoms");
  }, LIMIT_MS);
  // a node that was harmed would spoil the other tests
  afterEach(({ task }) => (task.result?.state === "fail" ? stop() : undefined));
  afterAll(stop);

  /** While these misbehave, and after it, the others have what they had. */
  const unharmed = async (kinds: readonly Misbehaviour[]): Promise<void> => {
    const { others } = scene!;
    const misbehaving = Promise.all(kinds.map((kind) => scene!.misbehave(kind)));
    await others.join(`late${others.size}@127.0.0.1`);
    await misbehaving;
    // a node that takes nothing is disconnected, and a feed to it ends
    await expect.poll(() => scene!.ask("feeds")).toBe(0);
    await others.answered();
    expect(others.broken).toEqual([]);
    expect(await scene!.ask("lost")).toBe(0);
    expect((await scene!.ask("atoms")) - atoms).toBeLessThan(MAX_ATOMS);
    expect(scene!.memory).toBeLessThan(BASE_MEMORY + KINDS.length * WAITING);
  };

  it.each(KINDS)("one node: %s", (kind) => unharmed([kind]), LIMIT_MS);
  it("all of them at once", () => unharmed(KINDS), LIMIT_MS);
});
