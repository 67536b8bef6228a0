import { execFileSync } from "node:child_process";
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { homedir, tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { afterAll, beforeAll, expect, it } from "vitest";

// What `npm run release` makes. That the program runs in its image is tested in image.nightly.test.ts.
const root = fileURLToPath(new URL("../..", import.meta.url));
const release = join(root, "dist", "release");
const { version } = JSON.parse(readFileSync(join(root, "package.json"), "utf8"));
const architectures = ["amd64", "arm64"];
const helm = process.env["ISTHMUS_HELM"] || join(homedir(), ".cache/isthmus/services/helm");
let folder: string;

function run(command: string, args: readonly string[], cwd = root, env = {}): string {
  const options = { cwd, env: { ...process.env, ...env }, maxBuffer: 2 ** 30 };
  return execFileSync(command, args, { ...options, encoding: "utf8", stdio: ["ignore", "pipe", "pipe"] });
}

beforeAll(() => {
  folder = mkdtempSync(join(tmpdir(), "isthmus-release-"));
  // images are kept in the folder, beside stand-ins for the two that the Containerfile names
  const storage = [
    "[storage]",
    'driver = "vfs"',
    `graphroot = "${folder}/images"`,
    `runroot = "${folder}/run"`,
  ];
  writeFileSync(join(folder, "storage.conf"), storage.join("\n"));
  writeFileSync(join(folder, "registries.conf"), '[[registry]]\nlocation = "docker.io"\nblocked = true\n');
  const env = {
    CONTAINERS_STORAGE_CONF: join(folder, "storage.conf"),
    CONTAINERS_REGISTRIES_CONF: join(folder, "registries.conf"),
    ISTHMUS_BASE_IMAGE: "localhost/base",
  };
  const buildah = (...args: string[]): string => run("buildah", args, folder, env).trim();
  const image = (name: string, file: string): void => {
    const tags = architectures.map((architecture) => {
      const steps = `FROM scratch\nCOPY storage.conf ${file}\nLABEL of=${architecture}\n`;
      writeFileSync(join(folder, "Containerfile"), steps);
      return buildah("build", "--quiet", `--platform=linux/${architecture}`, ".");
    });
    buildah("manifest", "create", name, ...tags);
  };
  // Like distroless, the base has no libatomic.
  image("localhost/base", "/base");
  const containerfile = readFileSync(join(root, "deploy/container/Containerfile"), "utf8");
  image(/^ARG LIBATOMIC=(.+)/m.exec(containerfile)![1]!, "/usr/lib/any-linux-gnu/libatomic.so.1");
  run("npm", ["run", "release", "--", join(root, "SECURITY.md")], root, {
    ...env,
    ISTHMUS_REPOSITORY: "Example/isthmus",
    GITHUB_REPOSITORY: "Example/isthmus",
    ISTHMUS_HELM: helm === "none" ? "" : helm,
  });
}, 900_000);
afterAll(() => rmSync(folder, { recursive: true, force: true }));

it("has all files, with their checksums", () => {
  const listed = readFileSync(join(release, "SHA256SUMS"), "utf8").matchAll(/^\w{64} {2}(.*)$/gm);
  expect(Array.from(listed, ([, name]) => name).filter((name) => !name!.startsWith("npm/"))).toEqual(
    readdirSync(release).filter((name) => name !== "SHA256SUMS" && name !== "npm"),
  );
  run("sha256sum", ["--check", "--strict", "SHA256SUMS"], release);
  expect(readdirSync(join(release, "npm"))).toHaveLength(readdirSync(join(root, "packages")).length);
  const notes = readFileSync(join(release, "NOTES.md"), "utf8");
  expect(notes).toContain(`docker pull ghcr.io/example/isthmus:${version}`);
  expect(notes).not.toMatch(/\]\((?!https:|#)/);
  const withoutLinks = (text: string): string => text.replaceAll(/\]\(.*?\)/g, "]");
  expect(withoutLinks(readFileSync(join(root, "CHANGELOG.md"), "utf8"))).toContain(
    withoutLinks(notes.slice(notes.indexOf("\n### ") + 1)),
  );
});

it("has a chart that installs the release's image", () => {
  const args = [
    "template",
    join(release, `isthmus-chart-${version}.tgz`),
    "--set-file=config=deploy/kubernetes/one-bridge/isthmus.yaml",
  ];
  expect(run(helm === "none" ? "helm" : join(helm, "bin/helm"), args)).toContain(
    `image: "ghcr.io/example/isthmus:${version}"`,
  );
});

it("has the source of the Mix package, which compiles by itself", () => {
  run("tar", ["-xf", join(release, `isthmus_beam-${version}.tar.gz`)], folder);
  const source = join(folder, `isthmus_beam-${version}`);
  run("mix", ["compile", "--warnings-as-errors"], source);
  expect(readFileSync(join(source, "_build/dev/lib/isthmus_beam/ebin/isthmus_beam.app"), "utf8")).toContain(
    `"${version}"`,
  );
});

it.each(architectures)(
  "has an image for %s with its program, the licences and a health check",
  (architecture) => {
    const image = join(folder, architecture);
    mkdirSync(image);
    run("tar", ["-xf", join(release, `isthmus-image-${architecture}.tar`)], image);
    const [{ Config, Layers, RepoTags }] = JSON.parse(readFileSync(join(image, "manifest.json"), "utf8"));
    expect(RepoTags).toContain(`docker.io/library/isthmus:${version}`);
    const { architecture: made, config } = JSON.parse(readFileSync(join(image, Config), "utf8"));
    expect([made, config.Labels.of]).toEqual([architecture, architecture]);
    expect(config.Healthcheck.Test[1]).toBe("/usr/bin/isthmus");
    for (const layer of Layers) run("tar", ["-xf", layer], image);
    run("cmp", [join(image, "usr/share/doc/isthmus/LICENSE"), join(root, "LICENSE")]);
    run("cmp", [join(image, "usr/share/doc/isthmus/isthmus-LICENSES"), join(release, "isthmus-LICENSES")]);
    run("cmp", [join(image, "usr/bin/isthmus"), join(release, `isthmus-linux-${architecture}`)]);
  },
);

it("has a bill of materials that CycloneDX's own library accepts, with all that the package needs", () => {
  const bill = join(release, "isthmus.cdx.json");
  const names = JSON.parse(readFileSync(bill, "utf8")).components.map(({ name }: { name: string }) => name);
  // actions/attest refuses a bill without one
  expect(JSON.parse(readFileSync(bill, "utf8")).serialNumber).toMatch(/^urn:uuid:/);
  const { dependencies } = JSON.parse(readFileSync(join(root, "package.json"), "utf8"));
  expect(names).toEqual(expect.arrayContaining(["node", "pino", ...Object.keys(dependencies)]));
  const library = ["@cyclonedx/cyclonedx-library@10", "ajv@8", "ajv-formats@3", "ajv-formats-draft2019@1"];
  run("npm", ["install", `--prefix=${folder}`, "--ignore-scripts", "--no-audit", ...library], folder);
  const program = `import { Spec, Validation } from "@cyclonedx/cyclonedx-library";
import { readFileSync } from "node:fs";
const validator = new Validation.JsonStrictValidator(Spec.Version.v1dot6);
console.log(await validator.validate(readFileSync(${JSON.stringify(bill)}, "utf8")));`;
  writeFileSync(join(folder, "validate.mjs"), program);
  expect(run(process.execPath, ["validate.mjs"], folder)).toBe("null\n");
}, 600_000);
