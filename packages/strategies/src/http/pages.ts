import { strategiesError } from "../errors.ts";

/** Pages of one round, so that links in a circle end. */
const MAX_PAGES = 100;

/**
 * Reads all pages of a list.
 * @param read reads the page with this token, or the first one. @returns the token of the next
 * @throws IsthmusError `HTTP_BODY_INVALID` when they do not end
 */
export async function eachPage(
  service: string,
  read: (token: string | undefined) => Promise<string | undefined>,
): Promise<void> {
  let token: string | undefined;
  for (let page = 0; page < MAX_PAGES; page++) {
    token = await read(token);
    if (token === undefined) return;
  }
  const message = `The answer of ${service} has more than ${MAX_PAGES} pages. Ask for fewer instances.`;
  throw strategiesError("HTTP_BODY_INVALID", message);
}

/** The error for JSON that is not what a service documents. @param option the one with its address */
export function notFrom(service: string, option: string): Error {
  const message = `The answer is not that of ${service}. Check ${option}: another service may answer there.`;
  return strategiesError("HTTP_BODY_INVALID", message);
}
