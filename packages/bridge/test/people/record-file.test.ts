// The record has everything that people have typed into a production shell, which can include secrets.
import { chmodSync, mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { trunkError } from "@isthmus/trunk/internal";
import { silentLogger } from "@isthmus/wire/internal";
import { expect, it, onTestFinished, vi } from "vitest";
import { FakeClock } from "../../../../test/support/fake-clock.ts";
import { People } from "../../src/people/people.ts";
import { RecordFile } from "../../src/people/record-file.ts";
import { PEOPLE_LINK } from "../../src/plan/people.ts";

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

it("starts a new line after one that a full disk has torn", () => {
  const path = newPath();
  writeFileSync(path, 'first\n{"ti');
  append(path, "second");
  append(path, "third");
  expect(readFileSync(path, "utf8")).toBe('first\n{"ti\nsecond\nthird\n');
});

it.each(["a person is added", "a person is refused"])(
  "finds out by itself that the disk has room again, after %s",
  (event) => {
    const record = newPath();
    const clock = new FakeClock();
    const people = new People(silentLogger, clock);
    const allow = event.endsWith("added") ? { alice: { secret: "hush" } } : {};
    const full = vi.spyOn(RecordFile.prototype, "append").mockImplementation(() => {
      throw new Error("ENOSPC");
    });
    onTestFinished(() => full.mockRestore());
    people.configure({ clusters: {}, people: { cluster: "shop", record, allow } });
    if (event.endsWith("refused"))
      people.refused({ site: "bob", link: PEOPLE_LINK, wire: "" }, trunkError("TRUNK_AUTHENTICATION", "No."));
    clock.advance(30_000);
    expect(people.status()!.problem).toBe("ENOSPC");

    full.mockRestore();
    clock.advance(10_000);
    expect(people.status()!.problem).toBeUndefined();
    expect(readFileSync(record, "utf8")).toContain(`"event":"${event.split(" ").at(-1)}"`);
    people.close();
  },
);
