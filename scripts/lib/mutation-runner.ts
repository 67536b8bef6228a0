// A test runner for Stryker that keeps the bridge's modules loaded. Stryker's own runner for vitest starts a
// worker and loads them again for every mutant, which takes seconds, while the tests themselves take
// milliseconds. This one bundles the tests once, and runs them in its own process with vitest's `startTests`.
import { cpSync, existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { build, type Plugin } from "esbuild";
import type { SerializedConfig } from "vitest";
import { root } from "./root.mjs";

// Stryker is installed on first use, so these types describe the little of it that we need.
interface WarmOptions {
  readonly source: string;
  readonly tests: string[];
  readonly hasState: boolean;
}

interface MutantRun {
  readonly activeMutant: { readonly id: string };
  readonly testFilter?: string[];
  readonly hitLimit?: number;
  readonly reloadEnvironment: boolean;
}

interface TestResult {
  readonly id: string;
  readonly name: string;
  readonly timeSpentMs: number;
  readonly status: number;
  readonly failureMessage: string | undefined;
}

const CONFIG = {
  root,
  setupFiles: [],
  tags: [{ name: "long" }],
  sequence: { hooks: "stack", setupFiles: "list" },
  // Stryker ends a run that takes too long, and replaces this process.
  testTimeout: 0,
  hookTimeout: 0,
  maxConcurrency: 1,
  expect: { poll: { timeout: 2000, interval: 5 } },
};

/**
 * How the instrumented source learns which mutant is active, and reports which test has reached which mutant.
 */
const stryker: { currentTestId?: string | undefined; mutantCoverage?: unknown } = {};
// Vitest's `expect` and `vi` take their options from the state of a worker.
const worker = {
  config: CONFIG,
  ctx: {},
  environment: { name: "node" },
  providedContext: {},
  current: undefined as unknown,
};
Object.assign(globalThis, { __stryker__: stryker, __vitest_worker__: worker });

class WarmRunner {
  static inject = ["options"];
  readonly #source: string;
  readonly #tests: string[];
  readonly #hasState: boolean;
  #imports = 0;
  #folder = "bundle";

  constructor({ warm }: { readonly warm: WarmOptions }) {
    this.#source = warm.source;
    this.#tests = warm.tests;
    this.#hasState = warm.hasState;
  }

  capabilities() {
    return { reloadEnvironment: true };
  }

  /** Bundles the tests with the instrumented source. The working directory is Stryker's sandbox. */
  async init() {
    if (existsSync("bundle")) return;
    const contents = readFileSync(this.#source, "utf8");
    const source = join(root, this.#source);
    const instrumented: Plugin = {
      name: "instrumented",
      setup: ({ onLoad }) =>
        onLoad({ filter: /\.ts$/ }, ({ path }) => (path === source ? { contents, loader: "ts" } : undefined)),
    };
    await build({
      entryPoints: [this.#source, ...this.#tests].map((file) => ({
        in: join(root, file),
        out: outName(file),
      })),
      outdir: join(process.cwd(), "bundle"),
      outExtension: { ".js": ".mjs" },
      bundle: true,
      splitting: true,
      format: "esm",
      platform: "node",
      target: "node26",
      conditions: ["@isthmus/source"],
      external: ["vitest", "@aws-sdk/*", "@nats-io/*", "bufferutil", "pg", "utf-8-validate"],
      banner: {
        js: 'import { createRequire as need } from "node:module"; const require = need(import.meta.url);',
      },
      plugins: [instrumented],
    });
  }

  async dryRun() {
    const tests = await this.#run(undefined);
    // What creates a module's state runs only in the first test, but all tests depend on it.
    return { status: "complete", tests, mutantCoverage: this.#hasState ? undefined : stryker.mutantCoverage };
  }

  async mutantRun({ activeMutant, testFilter, hitLimit, reloadEnvironment }: MutantRun) {
    // Some mutants are in code that runs when the module is loaded. Node.js loads a copy of the bundle
    // afresh.
    if (reloadEnvironment || this.#hasState) {
      this.#folder = `bundle-${activeMutant.id}`;
      cpSync("bundle", this.#folder, { recursive: true });
    }
    Object.assign(stryker, { activeMutant: activeMutant.id, hitCount: 0, hitLimit });
    const tests = await this.#run(testFilter && new Set(testFilter));
    const failed = tests.find(({ status }) => status === FAILED);
    const nrOfTests = tests.length;
    if (failed === undefined) return { status: "survived", nrOfTests };
    return { status: "killed", killedBy: [failed.id], failureMessage: failed.failureMessage, nrOfTests };
  }

  /**
   * Runs tests until one fails. What a file does outside its tests counts as one more test, which stands for
   * the whole file.
   * @param wanted the ids of the tests, or undefined for all
   */
  async #run(wanted: Set<string> | undefined): Promise<TestResult[]> {
    const { startTests } = await import("vitest/internal/browser");
    const results: TestResult[] = [];
    const record = (id: string, name: string, error?: { readonly message: string }, timeSpentMs = 0) =>
      results.push({
        id,
        name,
        timeSpentMs,
        status: error ? FAILED : PASSED,
        failureMessage: error?.message,
      });
    const hasFailed = () => results.some(({ status }) => status === FAILED);
    stryker.currentTestId = undefined;
    try {
      await import(bundleOf(this.#folder, this.#source));
    } catch (error) {
      record(this.#tests[0]!, "loading the source", error as Error);
    }
    for (const file of this.#tests) {
      if (hasFailed() || (wanted && ![...wanted].some((id) => id.startsWith(file)))) continue;
      const idOf = (test: { readonly id: string }) => `${file} ${test.id}`;
      stryker.currentTestId = file;
      const [ran] = await startTests([join(root, file)], {
        // The runner reads only a few of the settings that Vitest would resolve.
        config: CONFIG as unknown as SerializedConfig,
        // The query makes Node.js evaluate the test file again, but not the modules that it imports.
        importFile: () => import(`${bundleOf(this.#folder, file)}?${this.#imports++}`),
        onBeforeRunTask(test) {
          if (hasFailed() || (wanted && !wanted.has(file) && !wanted.has(idOf(test)))) test.mode = "skip";
          else stryker.currentTestId = idOf(test);
          worker.current = test;
        },
        onAfterRunTask(test) {
          stryker.currentTestId = file;
          record(idOf(test), test.name, test.result?.errors?.[0], test.result?.duration);
        },
      });
      const { result } = ran!;
      record(
        file,
        file,
        result?.state === "fail" ? (result.errors?.[0] ?? new Error("The file has failed.")) : undefined,
      );
    }
    return results;
  }
}

/** Stryker's values for the status of a test. */
const [PASSED, FAILED] = [0, 1];
const outName = (file: string): string => file.replaceAll("/", "-");
const bundleOf = (folder: string, file: string): string =>
  pathToFileURL(join(folder, `${outName(file)}.mjs`)).href;

export const strykerPlugins = [{ kind: "TestRunner", name: "warm", injectableClass: WarmRunner }];
