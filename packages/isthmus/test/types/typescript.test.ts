import { atom, type Term, tuple } from "@isthmus/etf";
import { expect, it } from "vitest";
import { TypeWriter } from "../../src/types/typescript.ts";

/** The types of a module with the function `f`, which returns `{integer, 0, value}`. */
function typesFor(value: Term): string {
  const type = (name: string, ...rest: Term[]) => tuple(atom("type"), 0, atom(name), ...rest);
  const spec = type("fun", [type("product", []), tuple(atom("integer"), 0, value)]);
  const functions = [{ name: "f", parameters: [], spec: [spec], summary: undefined }];
  return new TypeWriter(new Map(), "erlang").write([{ name: "m", functions, types: new Map() }]);
}

it("a hostile module cannot inject code into the generated types", () => {
  expect(typesFor(42)).toContain("42");
  expect(typesFor(2n ** 70n)).toContain(`${2n ** 70n}n`);
  const evil = "1 } }\nrun();\ninterface Rest {";
  for (const value of [atom(evil), [evil], Buffer.from(evil)]) expect(typesFor(value)).not.toContain("run()");
});
