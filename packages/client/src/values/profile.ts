import { type Atom, atom } from "@isthmus/etf";

/** Which language's conventions the other node follows. See `ConnectOptions.profile`. */
export type ProfileName = "elixir" | "erlang";

/** The differences between converting values for Elixir and for Erlang. */
export interface Profile {
  /** The atom for `null`. */
  readonly none: Atom;
  /** Whether strings are charlists. */
  readonly charlists: boolean;
  /** Whether `{ok, Value}` is converted to the value, and `{error, Reason}` to an error. */
  readonly unwrapsReplies: boolean;
}

export const PROFILES: Readonly<Record<ProfileName, Profile>> = {
  elixir: { none: atom("nil"), charlists: false, unwrapsReplies: false },
  erlang: { none: atom("undefined"), charlists: true, unwrapsReplies: true },
};
