import { strategiesError } from "../errors.ts";

/** The maximum number of pages in one poll. It also stops links that go in a circle. */
const MAX_PAGES = 100;

/**
 * Reads all pages of a list.
 * @param read reads the page with this token, or the first page. @returns the next page's token
 * @throws IsthmusError `HTTP_BODY_INVALID` if there are too many pages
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

/** Resolves a link to the next page. @throws IsthmusError `HTTP_BODY_INVALID` if it points to another server */
export function nextPage(url: string, link: string | undefined): string | undefined {
  if (link === undefined) return undefined;
  const { origin } = new URL(url);
  if (URL.canParse(link, url) && new URL(link, url).origin === origin) return new URL(link, url).href;
  const message = `${origin} links to a next page on another server, which is not followed because it would receive the credentials. Correct the URL.`;
  throw strategiesError("HTTP_BODY_INVALID", message);
}

/** The error for a response that does not have the documented shape. @param option the option that holds the service's URL */
export function notFrom(service: string, option: string): Error {
  const message = `The answer does not look like it comes from ${service}. Check that ${option} points to the right service.`;
  return strategiesError("HTTP_BODY_INVALID", message);
}
