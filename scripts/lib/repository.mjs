// The address of the repository on GitHub, from `repository` in the root package.json. All published
// addresses are derived from it.
import { readManifest } from "./manifest.mjs";
import { root } from "./root.mjs";
import { StepFailed } from "./run.mjs";

/**
 * @typedef {object} Repository
 * @property {string} name as in "owner/name"
 * @property {string} url
 * @property {string} version the version that is being published
 * @property {string} tree the address of that version's files
 * @property {string} image the container image, without a tag
 * @property {string} chart the Helm chart
 */

const PLACEHOLDER = "OWNER";
const ADVICE = "Set it with `npm pkg set repository=github:owner/name`, and commit package.json.";

/**
 * `ISTHMUS_REPOSITORY=owner/name` overrides package.json, for a rehearsal.
 * @returns {Repository | undefined} undefined while the address is still the placeholder
 */
export function findRepository() {
  const { repository, version } = readManifest(root);
  const override = process.env.ISTHMUS_REPOSITORY;
  const given = override || repository;
  const [, name, owner] = /^(?:github:)?(([A-Za-z\d][\w-]*)\/\w[\w.-]*?)(?:\.git)?$/.exec(given) ?? [];
  if (name === undefined)
    throw new StepFailed(
      override
        ? `ISTHMUS_REPOSITORY must have the form owner/name, but is "${override}".`
        : `The repository in package.json is ${JSON.stringify(given)}, which is not a name on GitHub. ${ADVICE}`,
    );
  if (owner === PLACEHOLDER) return undefined;
  const url = `https://github.com/${name}`;
  return {
    name,
    url,
    version,
    tree: `${url}/tree/v${version}`,
    // Container registries refuse capital letters.
    image: `ghcr.io/${name.toLowerCase()}`,
    chart: `oci://ghcr.io/${owner.toLowerCase()}/charts/isthmus`,
  };
}

/**
 * Fails unless the address is fit for publishing, because npm does not let us correct a version later.
 * @returns {Repository}
 */
export function requireRepository() {
  const repository = findRepository();
  if (repository === undefined)
    throw new StepFailed(`The repository's address still has the placeholder ${PLACEHOLDER}. ${ADVICE}`);
  // npm compares the address with the provenance, including its case.
  const { GITHUB_REPOSITORY: actual } = process.env;
  if (actual && actual !== repository.name)
    throw new StepFailed(`The repository's address is ${repository.name}, but this is ${actual}. ${ADVICE}`);
  return repository;
}

/**
 * @returns {Record<string, string>} esbuild's `define` option, which puts the manual's address into
 * `isthmus --help`
 */
export function manualDefinition() {
  return { MANUAL_URL: JSON.stringify(findRepository()?.tree) ?? "undefined" };
}
