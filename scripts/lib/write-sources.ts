// Writes the Helm chart and the Mix package as they are published. Without an address, they are plain copies.
import { cpSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { rewritePages } from "./published-pages.mjs";
import { findRepository } from "./repository.mjs";
import { root } from "./root.mjs";
import { StepFailed } from "./run.mjs";

/** @param folder a new folder, for `helm package` */
export function writeChart(folder: string): void {
  cpSync(join(root, "deploy", "helm"), folder, { recursive: true });
  const repository = findRepository();
  if (repository === undefined) return;
  const { url, image, chart } = repository;
  replaceIn(join(folder, "values.yaml"), "  repository: isthmus\n", `  repository: ${image}\n`);
  replaceIn(join(folder, "Chart.yaml"), "\nversion:", `\nhome: ${url}\nsources: ["${url}"]\nversion:`);
  replaceIn(join(folder, "README.md"), " deploy/helm ", ` ${chart} `);
  replaceIn(join(folder, "README.md"), "config=deploy/kubernetes/one-bridge/", "config=");
  rewritePages(folder, "deploy/helm", repository);
}

/** @param folder a new folder, for `mix hex.publish` */
export function writeMixPackage(folder: string): void {
  const source = join(root, "beam");
  const files = /files: ~w\((.*?)\)/s.exec(readFileSync(join(source, "mix.exs"), "utf8"))![1]!;
  for (const file of files.match(/\S+/g)!)
    cpSync(join(source, file), join(folder, file), { recursive: true });
  const repository = findRepository();
  if (repository === undefined) return;
  const project = join(folder, "mix.exs");
  replaceIn(project, "links: %{}", `links: %{"GitHub" => "${repository.url}"}`);
  replaceIn(project, "docs: [", `docs: [source_url_pattern: "${repository.tree}/beam/%{path}#L%{line}", `);
  rewritePages(folder, "beam", repository);
}

function replaceIn(file: string, old: string, replacement: string): void {
  const text = readFileSync(file, "utf8");
  if (!text.includes(old))
    throw new StepFailed(`${file} no longer has "${old.trim()}". Update scripts/lib/write-sources.ts.`);
  writeFileSync(file, text.replaceAll(old, replacement));
}
