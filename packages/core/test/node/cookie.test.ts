import { expect, it } from "vitest";
import { startNode } from "../../src/index.ts";

it("a node without a cookie does not start", async () => {
  const cookie = process.env["ISTHMUS_NO_SUCH_VARIABLE"] as string;
  await expect(startNode({ name: "js@127.0.0.1", cookie, epmd: false })).rejects.toMatchObject({
    code: "COOKIE_INVALID",
    message:
      "The cookie is undefined. If it comes from an environment variable, check that the variable is set.",
  });
});
