import { MemoryAccount } from "../../src/router/flow/queue-memory.ts";

/** The memory accounts of a direction, for tests that make one up. */
export function accounts() {
  const [from, to, memory] = [new MemoryAccount(), new MemoryAccount(), new MemoryAccount()];
  return { from: { limits: { memory: from } }, to: { limits: { memory: to } }, memory };
}
