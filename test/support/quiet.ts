// A node without a logger writes its warnings to stderr, and many tests cause warnings on purpose. This hands
// those lines to vitest, which knows the test that caused them, and in a quick run shows them only if that
// test fails.
import { afterAll } from "vitest";

const { write } = process.stderr;

process.stderr.write = (chunk, ...rest) => {
  if (typeof chunk !== "string" || !chunk.startsWith("isthmus: "))
    return write.call(process.stderr, chunk, ...rest);
  console.warn(chunk.trimEnd());
  return true;
};
afterAll(() => {
  process.stderr.write = write;
});
