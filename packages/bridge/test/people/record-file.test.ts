// The record has everything that people have typed into a production shell, which can include secrets.
import { chmodSync, mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { RecordFile } from "../../src/people/record-file.ts";

function newPath(): string {
  const folder = mkdtempSync(join(tmpdir(), "isthmus-record-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  return join(folder, "people.jsonl");
}

function append(path: string, line: string): void {
  const file = new RecordFile(path);
  file.append(line);
  file.close();
}

it("only the owner can read a new record", () => {
  const path = newPath();
  append(path, "first");
  expect(statSync(path).mode & 0o777).toBe(0o600);
});

it("a record that others could read becomes private, and keeps its lines", () => {
  const path = newPath();
  writeFileSync(path, "first\n");
  chmodSync(path, 0o666);

  append(path, "second");
  expect(statSync(path).mode & 0o777).toBe(0o600);
  expect(readFileSync(path, "utf8")).toBe("first\nsecond\n");
});
