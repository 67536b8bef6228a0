import { strategiesError } from "../errors.ts";

/**
 * The maximum number of pages in one poll. The limit also protects against pages that link to each other in a
 * loop.
 */
const MAX_PAGES = 100;

/**
 * Reads all pages of a list.
 * @param read fetches the page for a token (undefined for the first page), and returns the next page's token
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
  const message = `The answer from ${service} has more than ${MAX_PAGES} pages. Narrow the query so that it matches fewer instances.`;
  throw strategiesError("HTTP_BODY_INVALID", message);
}

/**
 * Resolves a link to the next page.
 * @throws IsthmusError `HTTP_BODY_INVALID` if it points to another server
 */
export function nextPage(url: string, link: string | undefined): string | undefined {
  if (link === undefined) return undefined;
  const { origin } = new URL(url);
  if (URL.canParse(link, url) && new URL(link, url).origin === origin) return new URL(link, url).href;
  const message = `${origin} links to a next page on another server. The link was not followed, because that server would receive the credentials. Check the URL.`;
  throw strategiesError("HTTP_BODY_INVALID", message);
}

/**
 * The error for a response that does not have the documented shape.
 * @param option the option that holds the service's URL
 */
export function notFrom(service: string, option: string): Error {
  const message = `The response does not look like it comes from ${service}. Check that ${option} points to the right service.`;
  return strategiesError("HTTP_BODY_INVALID", message);
}
