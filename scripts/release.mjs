// `npm run release`: builds all files of a release in dist/release: the Linux binaries, the image for both
// architectures, the packages, the Helm chart, the source of the Mix package, a bill of materials, the notes
// from the changelog, and their checksums.
//   npm run release -- FILE ...    also includes these files, such as the macOS binary
// ISTHMUS_BASE_IMAGE replaces the Containerfile's base image, and ISTHMUS_HELM names a folder that has
// bin/helm. With PUBLISH_TO_NPM=true, the notes install the Node.js packages from npm.
import { createHash } from "node:crypto";
import {
  copyFileSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  writeFileSync,
} from "node:fs";
import { basename, join } from "node:path";
import { installNotes } from "./lib/install-notes.ts";
import { readManifest } from "./lib/manifest.mjs";
import { packAll } from "./lib/pack.ts";
import { publishedPage } from "./lib/published-pages.mjs";
import { requireRepository } from "./lib/repository.mjs";
import { packageFolders, root } from "./lib/root.mjs";
import { main, quietStep, requireUnix, run, StepFailed } from "./lib/run.mjs";
import { writeChart, writeMixPackage } from "./lib/write-sources.ts";

const folder = join(root, "dist", "release");
const programs = ["isthmus-linux-amd64", "isthmus-linux-arm64", "isthmus-LICENSES", "isthmus.cdx.json"];

await main(async () => {
  requireUnix("npm run release");
  const repository = requireRepository();
  const version = wantedVersion();
  const install = installNotes(repository, process.env.PUBLISH_TO_NPM === "true");
  const notes = `${install}\n${publishedPage(notesOf(version), "CHANGELOG.md", repository)}`;
  rmSync(folder, { recursive: true, force: true });
  mkdirSync(folder, { recursive: true });
  await packChart(version);
  await packMixSource(version);

  const { status } = await run(process.execPath, [join(root, "scripts", "program.mjs")], { cwd: root });
  if (status !== 0) return status;
  const files = [...programs.map((name) => join(root, "dist", name)), ...process.argv.slice(2)];
  for (const file of files) copyFileSync(file, join(folder, basename(file)));
  await makeImages(repository);

  // The packages for npm depend on each other. The self-contained ones become release files.
  const npm = join(folder, "npm");
  mkdirSync(npm);
  await packAll(npm);
  for (const file of readdirSync(join(npm, "alone")))
    renameSync(join(npm, "alone", file), join(folder, file));
  rmSync(join(npm, "alone"), { recursive: true });

  writeFileSync(join(folder, "NOTES.md"), notes);
  writeFileSync(join(folder, "SHA256SUMS"), checksums());
  console.log(`Isthmus ${version} is in ${folder}`);
  return 0;
});

/** The version to release. All packages must have it, and in the `publish` workflow so must the tag. */
function wantedVersion() {
  const { version } = readManifest(root);
  for (const { name, version: other } of packageFolders().map(readManifest))
    if (other !== version)
      throw new StepFailed(
        `${name} has version ${other}, but the repository has ${version}. Make them equal.`,
      );
  for (const [file, line] of [
    ["deploy/helm/Chart.yaml", `\nversion: ${version}\nappVersion: ${version}\n`],
    ["beam/mix.exs", `@version "${version}"`],
    ["beam/src/isthmus_beam.app.src", `{vsn, "${version}"}`],
  ])
    if (!readFileSync(join(root, file), "utf8").includes(line))
      throw new StepFailed(
        `The repository has version ${version}, but ${file} has another. Make them equal.`,
      );
  const { GITHUB_REF_TYPE, GITHUB_REF_NAME } = process.env;
  if (GITHUB_REF_TYPE === "tag" && GITHUB_REF_NAME !== `v${version}`)
    throw new StepFailed(
      `The packages have version ${version}, but the tag is ${GITHUB_REF_NAME}. Make them equal.`,
    );
  return version;
}

function notesOf(version) {
  const changelog = readFileSync(join(root, "CHANGELOG.md"), "utf8");
  const section = changelog.split(/^## /m).find((one) => one.split(/\s/, 1)[0] === version);
  if (section === undefined) throw new StepFailed(`CHANGELOG.md has no section "## ${version}".`);
  return `${section.slice(section.indexOf("\n")).trim()}\n`;
}

async function packChart(version) {
  const { ISTHMUS_HELM: tools } = process.env;
  const helm = tools ? join(tools, "bin", "helm") : "helm";
  const chart = join(folder, "chart");
  writeChart(chart);
  const args = ["package", chart, `--destination=${folder}`];
  if (!(await quietStep("Packing the chart", helm, args, { cwd: root })))
    throw new StepFailed("The chart could not be packed. Check that helm is installed.");
  rmSync(chart, { recursive: true });
  // Helm's own name for the file looks like that of an npm package.
  renameSync(join(folder, `isthmus-${version}.tgz`), join(folder, `isthmus-chart-${version}.tgz`));
}

/** Packs the folder in which a person runs `mix hex.publish`. */
async function packMixSource(version) {
  const name = `isthmus_beam-${version}`;
  writeMixPackage(join(folder, name));
  if (!(await quietStep("Packing the Mix package", "tar", ["-czf", `${name}.tar.gz`, name], { cwd: folder })))
    throw new StepFailed("The Mix package could not be packed.");
  rmSync(join(folder, name), { recursive: true });
}

/**
 * Writes an image archive for each architecture, for `docker load`. The images also stay in buildah's
 * storage, so the workflow can push them.
 */
async function makeImages({ version, url }) {
  const must = async (title, ...args) => {
    if (!(await quietStep(title, "buildah", args, { cwd: root })))
      throw new StepFailed("The image could not be built. Check that buildah is installed.");
  };
  for (const architecture of ["amd64", "arm64"]) {
    const image = `isthmus:${version}-${architecture}`;
    // Use the Docker format, because the OCI format cannot store a health check.
    const options = [
      "--format=docker",
      `--label=org.opencontainers.image.source=${url}`,
      `--platform=linux/${architecture}`,
      "--file=deploy/container/Containerfile",
    ];
    const { ISTHMUS_BASE_IMAGE: base } = process.env;
    const images = base ? [`--build-arg=BASE=${base}`] : [];
    const args = [`--build-arg=VERSION=${version}`, ...images];
    await must(`Building the image for ${architecture}`, "build", ...options, ...args, `--tag=${image}`, ".");
    const file = join(folder, `isthmus-image-${architecture}.tar`);
    await must("Writing it", "push", image, `docker-archive:${file}:isthmus:${version}`);
  }
}

/** The checksums of all files, in the format of `sha256sum`. */
function checksums() {
  const files = readdirSync(folder, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile())
    .map(({ parentPath, name }) => join(parentPath, name));
  const lines = files.sort().map((file) => {
    const digest = createHash("sha256").update(readFileSync(file)).digest("hex");
    return `${digest}  ${file.slice(folder.length + 1)}\n`;
  });
  return lines.join("");
}
