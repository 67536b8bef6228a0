import { spawnSync } from "node:child_process";
import { cpSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { describe, expect, it } from "vitest";
import { isthmus } from "./support/isthmus.ts";

describe("the CLI", () => {
  it("prints its version and nothing else", { tags: ["long"] }, async () => {
    const manifest = JSON.parse(readFileSync(new URL("../../package.json", import.meta.url), "utf8"));
    for (const flag of ["--version", "-V"]) {
      expect(await isthmus([flag])).toEqual({ status: 0, stdout: `${manifest.version}\n`, stderr: "" });
    }
  });

  it.each(["top", "tap"])("%s says that it uses only one --url", { tags: ["long"] }, async (name) => {
    const urls = ["--url", "http://127.0.0.1:4391", "--url", "http://127.0.0.1:4392"];
    const { stderr } = await isthmus([name, ...urls, "--help"]);
    expect(stderr).toContain("uses only one --url, so it ignores http://127.0.0.1:4391");
  });

  it("prints its help", { tags: ["long"] }, async () => {
    const { status, stdout, stderr } = await isthmus(["--help"]);
    expect({ status, stderr }).toEqual({ status: 0, stderr: "" });
    for (const word of [
      "run",
      "check",
      "status",
      "names",
      "Examples:",
      "ERL_EPMD_PORT",
      "NO_COLOR",
      "Exit status:",
    ]) {
      expect(stdout).toContain(word);
    }
    expect(stdout.split("\n").filter((line) => line.length > 80)).toEqual([]);
    expect((await isthmus(["help", "run"])).stdout).toContain("--log-level");
    expect((await isthmus(["run", "--help"])).stdout).toContain("--log-format");
  });

  it("prints the JSON schema of both kinds of files", { tags: ["long"] }, async () => {
    const keys = async (...args: string[]) =>
      Object.keys(JSON.parse((await isthmus(["schema", ...args])).stdout).properties);
    expect(await keys()).toContain("clusters");
    expect(await keys("form")).toContain("topologies");
  });

  it("completes commands, options and files in bash", { tags: ["long"] }, async () => {
    const { stdout } = await isthmus(["completion", "bash"]);
    const complete = (...words: string[]) => {
      const line = `${stdout}\nCOMP_WORDS=("$@"); COMP_CWORD=$(($# - 1)); _isthmus; echo "\${COMPREPLY[@]}"`;
      return spawnSync("bash", ["-c", line, "bash", ...words], { encoding: "utf8" }).stdout.trim();
    };
    expect(complete("isthmus", "che")).toBe("check");
    expect(complete("isthmus", "check", "--ex")).toBe("--explain");
    expect(complete("isthmus", "check", "/et")).toBe("/etc");
  });

  it.each([
    [[], "Usage: isthmus"],
    [["rnu"], "Did you mean run?"],
    [["check"], "missing required argument 'config'"],
    [["check", "a", "b"], "too many arguments"],
    [["check", "--fast", "a"], "unknown option '--fast'"],
    [["check", "a", "--connect", "--without-secrets"], "cannot be used with option '--connect'"],
    [["run", "a", "--log-level", "loud"], "Allowed choices are debug, info, warn, error, silent"],
    [["run", "a", "--log-format", "xml"], "Allowed choices are auto, json, pretty"],
    [["call", "a@b", "MyApp.Orders"], "give a server and a request"],
    [["ping", "a@b", "--tls-cert", "a.pem"], "TLS needs --tls-ca"],
    [["status", "a"], "too many arguments"],
    [["status", "--url", "localhost:4390"], "Give an address such as http"],
    [["names", "--epmd-port", "0"], "Give a port from 1 to 65535."],
    [["names", "--epmd-port", "4369x"], "Give a port from 1 to 65535."],
  ])("exits with status 2 when it is called with: %j", async (args, said) => {
    const { status, stdout, stderr } = await isthmus(args);
    expect({ status, stdout }).toEqual({ status: 2, stdout: "" });
    expect(stderr).toContain(said);
  });

  it.each(["run", "check"])(
    "%s exits with status 3 without a configuration",
    { tags: ["long"] },
    async (command) => {
      const { status, stdout, stderr } = await isthmus([command, "no-such-file.yaml"]);
      expect({ status, stdout }).toEqual({ status: 3, stdout: "" });
      expect(stderr).toMatch(
        /^isthmus: The configuration no-such-file\.yaml cannot be read: there is no such file\. \(CONFIG_UNREADABLE\)\nMore: isthmus explain CONFIG_UNREADABLE\n$/,
      );
    },
  );

  it("points to isthmus explain after each failure, and that explanation exists", {
    tags: ["long"],
  }, async () => {
    const folder = mkdtempSync(join(tmpdir(), "isthmus-explain-"));
    const file = join(folder, "isthmus.yaml");
    writeFileSync(file, "clusters: { shop: { cookie: a } }\nroutes: [{ from: shop }]\n");
    const form = join(folder, "form.yaml");
    writeFileSync(form, "node: {}\ntopologies: {}\n");
    const failures = [
      ["check", file],
      ["status", "--url", "http://127.0.0.1:1"],
      ["form", form],
    ];
    for (const args of failures) {
      const more = /^More: (.*)\n$/m.exec((await isthmus(args)).stderr)?.[1]?.split(", ") ?? [];
      expect(more.length, args[0]).toBeGreaterThan(0);
      for (const command of more) {
        const topic = command.replace("isthmus explain ", "");
        const { status, stdout } = await isthmus(["explain", topic]);
        expect([status, stdout.split("\n")[0]]).toEqual([0, topic]);
      }
    }
    rmSync(folder, { recursive: true });
    expect((await isthmus(["explain", "state_file"])).stdout).toMatch(/^state_file\n {2}A file/);
  });

  it("reports that it is not compiled", () => {
    const folder = mkdtempSync(join(tmpdir(), "isthmus-bin-"));
    try {
      const bin = fileURLToPath(new URL("../../bin", import.meta.url));
      cpSync(bin, join(folder, "bin"), { recursive: true });
      cpSync(new URL("../../package.json", import.meta.url), join(folder, "package.json"));
      const { status, stderr } = spawnSync(process.execPath, [join(folder, "bin", "isthmus.js")], {
        encoding: "utf8",
      });
      expect(status).toBe(1);
      expect(stderr).toMatch(/^isthmus: the source is not compiled yet\. Run `npm start`/);
    } finally {
      rmSync(folder, { recursive: true });
    }
  });
});
