import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import pg from "pg";
import { afterAll, describe, expect, it } from "vitest";
import { type DatabaseOptions, databaseConfig } from "../../src/postgres/database.ts";

const folder = mkdtempSync(join(tmpdir(), "isthmus-database-"));
afterAll(() => rmSync(folder, { recursive: true }));

/** Returns the settings that `pg` derives from the options, and the options that the URL overrides. */
function read(options: DatabaseOptions) {
  const ignored: string[] = [];
  const client = new pg.Client(databaseConfig(options, (part) => ignored.push(part)));
  const { host, port, user, password, database, ssl } = client;
  return { host, port, user, password, database, ssl: ssl as unknown, ignored };
}

describe("an address and options beside it", () => {
  const all = { host: "db", port: 5433, user: "u", password: "p@ss w%rd", database: "d" };
  const address = "postgres://u:p%40ss%20w%25rd@db:5433/d";
  it.each([
    ["no address", all],
    ["an address with everything", { url: address }],
    ["Ecto's", { url: address.replace("postgres", "ecto") }],
    ["the password apart", { ...all, url: "postgres://u@db:5433/d" }],
    ["an empty password in the address", { url: "postgres://u:@db:5433/d", password: all.password }],
    ["the host only", { ...all, url: "postgres://db" }],
    ["no host", { ...all, url: "postgres:///d" }],
    ["a user without a host", { ...all, url: "postgres://u@/d" }],
    ["parameters", { url: "postgres:///d?host=db&port=5433&user=u", password: all.password }],
    ["the same twice", { ...all, url: address }],
  ])("%s", (_how, options) => {
    expect(read(options)).toMatchObject({ ...all, ignored: [] });
  });

  it("sockets", () => {
    expect(read({ url: "postgres://u@/d?host=/run/pg", password: "p" })).toMatchObject({
      host: "/run/pg",
      user: "u",
      password: "p",
      database: "d",
    });
    expect(read({ url: "postgres://u@%2Frun%2Fpg/d", password: "p" })).toMatchObject({ host: "/run/pg" });
    expect(read({ url: "/run/pg d", user: "u", password: "p" })).toMatchObject({
      host: "/run/pg",
      user: "u",
      password: "p",
      database: "d",
    });
  });

  it("says what the address replaces", () => {
    const found = read({ ...all, url: "postgres://other:secret@db2/d" });
    expect(found).toMatchObject({ host: "db2", user: "other", password: "secret", port: 5433 });
    expect(found.ignored).toEqual(["host", "user", "password"]);
  });
});

it.each(["postgres://u:old@db/d", "postgres://u@db/d?password=old", "postgres://u:old@/d?host=/run"])(
  "the strategy's password wins over that of %s",
  (url) => {
    expect(new pg.Client(databaseConfig({ url, password: "n&w p%" })).password).toBe("n&w p%");
  },
);

describe("encryption", () => {
  const url = "postgres://u@db/d";
  it.each([
    ["", { ca: "CA" }, { ca: "CA" }],
    ["?sslmode=require", { ca: "CA" }, { ca: "CA" }],
    ["?sslmode=verify-full&application_name=x", { ca: "CA" }, { ca: "CA" }],
    ["?ssl=true", { ca: "CA" }, { ca: "CA" }],
    ["?sslmode=no-verify", true, { rejectUnauthorized: false }],
    ["?uselibpqcompat=true&sslmode=require", true, { rejectUnauthorized: false }],
    ["?uselibpqcompat=true&sslmode=verify-full", { ca: "CA" }, { ca: "CA" }],
    ["?sslmode=disable", false, false],
    ["?sslmode=disable", undefined, false],
    ["?sslmode=no-verify", undefined, { rejectUnauthorized: false }],
  ])("%s and %j", (query, ssl, expected) => {
    expect(read({ url: url + query, ssl }).ssl).toEqual(expected);
  });

  it("checks the CA, but not the name, where libpq does", () => {
    const { ssl } = read({ url: `${url}?uselibpqcompat=true&sslmode=verify-ca`, ssl: { ca: "CA" } });
    expect(ssl).toEqual({ ca: "CA", checkServerIdentity: expect.any(Function) });
  });

  it("keeps the files that an address names", () => {
    for (const name of ["cert", "key", "root"]) writeFileSync(join(folder, name), name);
    const named = `${url}?sslcert=${folder}/cert&sslkey=${folder}/key`;
    const { ssl } = read({ url: named, ssl: { ca: "CA" } });
    expect(ssl).toMatchObject({ ca: "CA", cert: "cert" });
    expect((ssl as { key: string }).key).toBe("key");
    expect(read({ url: `${named}&sslrootcert=${folder}/root`, ssl: true }).ssl).toMatchObject({ ca: "root" });
  });

  it.each([
    [`${url}?sslmode=disable`, { ca: "CA" }, "turns encryption off"],
    [`${url}?sslmode=require`, false, "turns encryption on"],
    [`${url}?sslcert=${folder}/missing`, true, "cannot be read"],
    ["mysql://u:s3cret@db/d", undefined, "is not a valid database URL"],
    ["s3cret", undefined, "is not a valid database URL"],
  ])("refuses %s with %j", (address, ssl, message) => {
    expect(() => read({ url: address, ssl })).toThrow(message);
    expect(() => read({ url: address, ssl })).not.toThrow("s3cret");
  });
});
