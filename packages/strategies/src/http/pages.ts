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
  const message = `The answer from ${service} has more than ${MAX_PAGES} pages. Ask for fewer instances.`;
  throw strategiesError("HTTP_BODY_INVALID", message);
}

/** The URL of the page that the one at `url` links to. @throws IsthmusError `HTTP_BODY_INVALID` when it is on another server */
export function nextPage(url: string, link: string | undefined): string | undefined {
  if (link === undefined) return undefined;
  const { origin } = new URL(url);
  if (URL.canParse(link, url) && new URL(link, url).origin === origin) return new URL(link, url).href;
  const message = `${origin} links to a next page on another server, which is not followed because it would receive the credentials. Correct the URL.`;
  throw strategiesError("HTTP_BODY_INVALID", message);
}

/** The error for JSON that is not what a service documents. @param option the one with its address */
export function notFrom(service: string, option: string): Error {
  const message = `The answer does not look like it comes from ${service}. Check that ${option} points to the right service.`;
  return strategiesError("HTTP_BODY_INVALID", message);
}
