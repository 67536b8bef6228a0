import { onTestFinished } from "vitest";

/** Changes `process.platform` until the test ends. Node.js itself still behaves as on this system. */
export function pretendPlatform(platform: NodeJS.Platform): void {
  const real = process.platform;
  Object.defineProperty(process, "platform", { value: platform });
  onTestFinished(() => void Object.defineProperty(process, "platform", { value: real }));
}
