// Warns about a default for a secret that lets its holder in. The default is in the repository, and a
// variable that is missing in production would make it the real secret. A default for a password that we
// present to another service lets nobody in here, so it gets no warning.
import type { OptionPath } from "@isthmus/wire";
import { isMadeOfDefaults } from "./variables.ts";

/** The places of those secrets in isthmus.yaml and form.yaml. A `*` stands for any name or index. */
const LISTED_COOKIE = "clusters.*.cookie.*";
const SINGLE_SECRETS = ["clusters.*.cookie", "node.cookie", "trunk.sites.*.secret", "people.allow.*.secret"];

/**
 * Returns the warning for the value at `path`, if it needs one.
 * @param writtenAt looks up another value of the file
 */
export function defaultSecretWarning(
  written: string,
  path: OptionPath,
  writtenAt: (path: OptionPath) => string | undefined,
): string | undefined {
  if (!admitsPeers(path, writtenAt) || !isMadeOfDefaults(written)) return undefined;

  const danger = path.at(-2) === "config" ? "announce nodes" : "connect";
  const advice = isAt(path, LISTED_COOKIE)
    ? 'Write "${NAME:-}", which skips the entry instead.'
    : "Write ${NAME} without a default, so that a missing variable is an error.";
  return `has a default, so anyone who knows that default can ${danger} while the variable is empty. ${advice}`;
}

/** Whether the value at `path` is a secret that lets its holder in. */
export function admitsPeers(path: OptionPath, writtenAt: (path: OptionPath) => string | undefined): boolean {
  const isListed = isAt(path, LISTED_COOKIE) && typeof path.at(-1) === "number";
  const isGossip =
    isAt(path.slice(-2), "config.secret") &&
    /gossip/i.test(writtenAt([...path.slice(0, -2), "strategy"]) ?? "");
  return isListed || isGossip || SINGLE_SECRETS.some((place) => isAt(path, place));
}

export function isCookie([section, second, third]: OptionPath): boolean {
  return (section === "clusters" && third === "cookie") || (section === "node" && second === "cookie");
}

function isAt(path: OptionPath, place: string): boolean {
  const keys = place.split(".");
  return keys.length === path.length && keys.every((key, i) => key === "*" || key === path[i]);
}
