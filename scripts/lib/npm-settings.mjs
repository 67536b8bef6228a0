// We install with pnpm, but users have set up npm. Of npm's settings, pnpm reads only the user's own .npmrc.
// It would miss a registry, proxy, CA or login in npm's global file or in an environment variable.
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { root } from "./root.mjs";
import { run, StepFailed } from "./run.mjs";

/** The settings that say how to reach a registry. A login's key starts with two slashes. */
const CONNECTION_KEY = /^((@.+:)?registry|(https-|no)?proxy|ca|cafile|cert|key|strict-ssl|\/\/.+)$/;

/**
 * Calls `use` with the environment variables that make pnpm reach registries as npm does.
 * @template T
 * @param {(variables: Record<string, string>) => Promise<T>} use
 * @returns {Promise<T>}
 */
export async function withNpmSettings(use) {
  const settings = await npmSettings();
  if (settings === undefined) return use({});

  // The file may have passwords. Only this user can open a temporary folder.
  const folder = mkdtempSync(join(tmpdir(), "isthmus-npm-"));
  const remove = () => rmSync(folder, { recursive: true, force: true });
  // After a signal, `run` exits without returning.
  process.once("exit", remove);
  try {
    writeFileSync(join(folder, "npmrc"), settings);
    return await use({ pnpm_config_npmrc_auth_file: join(folder, "npmrc") });
  } finally {
    process.off("exit", remove);
    remove();
  }
}

/**
 * npm does not print a setting that has a password, so this joins the sources that npm reads.
 * @returns {Promise<string | undefined>} an .npmrc, in which a later line overrules an earlier one
 */
async function npmSettings() {
  const { status, stdout, output } = await run("npm", ["config", "list", "--json"], {
    cwd: root,
    quiet: true,
  });
  // Some people have only pnpm.
  if (status === 127) return undefined;
  if (status !== 0) throw new StepFailed(`npm could not say which registry it uses:\n${output}`);
  const { globalconfig, userconfig, registry, cafile } = JSON.parse(stdout);

  const files = [globalconfig, userconfig].filter(existsSync).map((file) => readFileSync(file, "utf8"));
  // npm has also resolved a relative path, and applied the defaults of its own installation.
  const lines = Object.entries({
    ...fromEnvironment(),
    ...(registry && { registry }),
    ...(cafile && { cafile }),
  }).map(([key, value]) => `${key}=${value.includes("\n") ? JSON.stringify(value) : value}`);
  return [...files, ...lines, ""].join("\n");
}

/** @returns {Record<string, string>} */
function fromEnvironment() {
  const settings = {};
  for (const [name, value] of Object.entries(process.env)) {
    const written = /^npm_config_(.+)/i.exec(name)?.[1];
    if (written === undefined || !value) continue;
    const key = written.startsWith("//") ? written : written.toLowerCase().replaceAll("_", "-");
    if (CONNECTION_KEY.test(key)) settings[key] = value;
  }
  return settings;
}
