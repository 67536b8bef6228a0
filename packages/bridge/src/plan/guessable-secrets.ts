// Recognises text that was meant to be replaced, or to say where a secret is. Anyone who can read the
// configuration knows such a "secret". A random one looks like none of these.

/** What a shell, Kubernetes, Helm, Jinja, EEx or Elixir should have replaced. */
const PLACEHOLDERS = [
  [
    "variable",
    /(?:^|[\s:@/=_.-])\$[A-Z_][A-Z0-9_]+(?:$|[\s:@/.-])|(?:^|[\s:@/])%[A-Z][A-Z0-9_]{2,}%(?:$|[\s:@/])/,
  ],
  ["command", /\$\([\w./][^()]*\)|^`[^`]+`$/],
  ["template", /\{\{[^{},]+\}\}|\{%[^{}]+%\}|<%[^<>]+%>|#\{[^{}]+\}|\bSystem\.(?:get|fetch)_env\b/],
] as const;

/** What people write around a placeholder. Random punctuation may contain one by chance, but has more. */
const AROUND_PLACEHOLDER = /^[\w\s"'()!.,:@/=-]*$/;

const STAND_INS = [
  [
    "dummy",
    /^(?:Bearer |Basic )?(?:\$[a-z_]+|\$\{[^{}]+\}|<[\w -]+>|__\w+__|@\w+@|x{4,}|\*{3,}|\.{3}|(?:change|replace)[ _-]?(?:me|this)[\w -]*|todo|your[ _-][\w -]+)$/i,
  ],
  ["reference", /^(?:ENC\[|\$ANSIBLE_VAULT|op:\/\/|ref\+\w+:\/\/|vault:|arn:aws:|<path:)/],
  ["path", /^(?:\/(?:run|etc|var|mnt|opt|home|root|srv|secrets?|vault)\/|~\/|\.\.?\/|file:)/],
  ["file", /^[\w./-]*(?:\.(?:cookie|secret|token|key|txt)|\/COOKIE)$/],
] as const;

/** The ways in which a text can look like a stand-in for a secret. */
export type Guessable = (typeof PLACEHOLDERS | typeof STAND_INS)[number][0];

/** The kind of placeholder in any value, if it has one. */
export function placeholderIn(text: string): Guessable | undefined {
  return PLACEHOLDERS.find(([, sign]) => sign.test(text))?.[0];
}

/** What a secret looks like, if it can be guessed. */
export function guessableAs(secret: string): Guessable | undefined {
  const placeholder = PLACEHOLDERS.find(
    ([, sign]) => sign.test(secret) && AROUND_PLACEHOLDER.test(secret.replace(new RegExp(sign, "g"), "")),
  );
  return (placeholder ?? STAND_INS.find(([, sign]) => sign.test(secret)))?.[0];
}
