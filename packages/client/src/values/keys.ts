import { type Atom, atom } from "@isthmus/etf";

export const STRUCT: Atom = atom("__struct__");

/** The fields of the structs that have a JavaScript form. Looking one up costs as much as converting it. */
export const KEYS = {
  calendar: atom("calendar"),
  year: atom("year"),
  month: atom("month"),
  day: atom("day"),
  hour: atom("hour"),
  minute: atom("minute"),
  second: atom("second"),
  microsecond: atom("microsecond"),
  utc_offset: atom("utc_offset"),
  std_offset: atom("std_offset"),
  time_zone: atom("time_zone"),
  zone_abbr: atom("zone_abbr"),
  sign: atom("sign"),
  coef: atom("coef"),
  exp: atom("exp"),
  map: atom("map"),
};

/**
 * Where the value of each of these fields is among a map's keys and values. The place of a missing field is
 * beyond the end.
 */
export type Places = Readonly<Record<keyof typeof KEYS | "module", number>>;

export function placesOf(flat: readonly unknown[]): Places {
  const placeOf = (key: Atom): number => {
    let at = 0;
    while (at < flat.length && flat[at] !== key) at += 2;
    return at + 1;
  };
  const fields = Object.entries({ module: STRUCT, ...KEYS });
  return Object.fromEntries(fields.map(([name, key]) => [name, placeOf(key)])) as Places;
}
