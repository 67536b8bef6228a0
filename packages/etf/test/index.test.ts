import * as etf from "@isthmus/etf";
import * as erlangJs from "@isthmus/etf/erlang-js";
import * as raw from "@isthmus/etf/raw";
import { expect, it } from "vitest";

it("exports the documented names", () => {
  expect(Object.keys(etf).sort()).toEqual([
    "Atom",
    "BitString",
    "DEFAULT_TERM_LIMITS",
    "ETF_ERROR_CODES",
    "ExportFun",
    "Float",
    "Fun",
    "ImproperList",
    "IsthmusError",
    "LocalTerm",
    "NativeRecord",
    "Pid",
    "Port",
    "Reference",
    "TermMap",
    "TermReader",
    "TermWriter",
    "Tuple",
    "atom",
    "compareTerms",
    "compareTermsExact",
    "decode",
    "decodePrefix",
    "encode",
    "equals",
    "inspectTerm",
    "internedAtomCount",
    "isCharlist",
    "isIsthmusError",
    "kindOf",
    "parseTerm",
    "tuple",
  ]);
  expect(Object.keys(raw).sort()).toEqual([
    "AtomReferences",
    "FOUND",
    "IDENTIFIER",
    "KnownNames",
    "NAME",
    "RawIdentifier",
    "TermCopier",
    "atomFromBytes",
    "atomFromUtf8",
    "atomWire",
    "internWeakly",
    "pidKey",
    "referenceKey",
    "referenceNumbers",
    "skipTerm",
    "tokenEnd",
  ]);
  expect(Object.keys(erlangJs)).toEqual(["erlangJs"]);
});
