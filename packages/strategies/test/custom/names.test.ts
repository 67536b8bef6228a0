import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import { checkNames, MAX_NAMES, parseNames, textsAt } from "../../src/custom/names.ts";

const parse = (text: string, basename?: string) => parseNames(text, "The file x", basename);

/** Excerpts from the services' documented responses, each with the path to its addresses. */
describe("names in JSON are found by a path", () => {
  it.each<[string, unknown, string, unknown[]]>([
    [
      "Nomad's services",
      [
        { ServiceName: "shop", Address: "10.0.0.5", Port: 25_854, Tags: ["live"] },
        { ServiceName: "shop", Address: "10.0.0.6", Port: 22_686, Tags: [] },
      ],
      "*.Address",
      ["10.0.0.5", "10.0.0.6"],
    ],
    [
      "Tailscale's devices",
      { devices: [{ addresses: ["100.87.74.78", "fd7a:115c:a1e0::1"], name: "shop.tail.ts.net" }] },
      "devices.*.addresses.0",
      ["100.87.74.78"],
    ],
    [
      "Hetzner's servers, one without a private network",
      {
        servers: [{ private_net: [{ ip: "10.0.0.2" }] }, { private_net: [] }],
        meta: { pagination: { page: 1 } },
      },
      "servers.*.private_net.*.ip",
      ["10.0.0.2"],
    ],
    [
      "AWS Cloud Map's instances",
      { Instances: [{ InstanceId: "a", Attributes: { AWS_INSTANCE_IPV4: "172.2.1.3" } }] },
      "Instances.*.Attributes.AWS_INSTANCE_IPV4",
      ["172.2.1.3"],
    ],
    ["an empty list", { devices: [] }, "devices.*.name", []],
    ["what is no object", { a: 1, b: null, c: "text" }, "*.x.y", []],
  ])("in %s", (_, answer, path, found) => {
    expect(textsAt(JSON.stringify(answer), path, "The answer")).toEqual(found);
  });

  it("but not in something else", () => {
    expect(() => textsAt("<html>", "a", "The answer")).toThrow(/The answer is not JSON/);
    expect(() => textsAt('{"error":"busy"}', "devices.*.name", "The answer")).toThrow(/has no key devices/);
  });
});

describe("names in text", () => {
  it.each<[string, string, string[]]>([
    ["lines", "a@h\nb@h\n", ["a@h", "b@h"]],
    ["lines of Windows, comments, blanks", "\uFEFF# ours\r\n\r\n  a@h \r\n#b@h\r\n", ["a@h"]],
    ["a JSON array", ' [\n "a@h",\n "b@h", "a@h"]\n', ["a@h", "b@h"]],
    ["nothing", "\n", []],
    ["an empty array", "[]", []],
  ])("can be %s", (_, text, names) => {
    expect(parse(text)).toEqual(names);
  });

  it("can be hosts with a basename", () => {
    expect(parse("10.0.0.1\nfd00::1\nother@h\n", "app")).toEqual(["app@10.0.0.1", "app@fd00::1", "other@h"]);
    expect(parse('["10.0.0.1"]', "app")).toEqual(["app@10.0.0.1"]);
  });

  it.each<[string, string, RegExp]>([
    ["a line that is no name", "a@h\nb h\n", /"b h", which is not a valid node name/],
    ["a web page", "<!doctype html>", /not a valid node name/],
    ["an object", '{"nodes":[]}', /not a valid node name/],
    ["damaged JSON", '["a@h"', /JSON array/],
    ["numbers", "[1]", /a value of type number/],
    ["too many", "a@h\n".repeat(MAX_NAMES + 1), /at most 10000/],
  ])("cannot be %s", (_, text, message) => {
    expect(() => parse(text)).toThrow(
      expect.objectContaining({
        code: "DISCOVERY_FAILED",
        message: expect.stringMatching(message),
        context: { source: "The file x" },
      }),
    );
  });

  it("as a value must be a list", () => {
    for (const value of [undefined, null, "a@h", 7, { a: 1 }])
      expect(() => checkNames(value, "The function")).toThrow(/instead of a list of names/);
    expect(checkNames(["a@h"], "The function")).toEqual(["a@h"]);
  });

  it("in any text are valid, or an error with a code", async () => {
    await fc.assert(
      fc.property(fc.oneof(fc.string(), fc.json()), (text) => {
        try {
          for (const name of parse(text)) expect(name).toContain("@");
        } catch (error) {
          expect(error).toMatchObject({ code: "DISCOVERY_FAILED" });
        }
      }),
      { numRuns: 2000 },
    );
  });
});
