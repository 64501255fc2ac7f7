/**
 * Which part of the observer a URL means. Only the end of its path counts, so that it can be mounted anywhere.
 * @module
 */

/** A URL, taken apart. */
export interface Route {
  readonly url: URL;
  /** What comes after the last slash of its path: empty for the page itself. */
  readonly segment: string;
}

/** Splits the URL of a request, or returns `undefined` if it is invalid. */
export function routeOf(request: Request): Route | undefined {
  // A server may build `request.url` lazily, which can throw if a header is invalid.
  const url = URL.parse(urlOf(request));
  if (url === null) return undefined;
  return { url, segment: url.pathname.slice(url.pathname.lastIndexOf("/") + 1) };
}

/** The page's name, for frameworks that remove the slash at the end of a path. */
export const PAGE = "index.html";

/** The routes whose names have no dot. */
const PLAIN_ROUTES: readonly string[] = ["state", "history", "events", "metrics"];

/** Whether a segment could be the observer's mount point without its trailing slash, which a redirect then adds. */
export function isMountPoint(segment: string): boolean {
  return /^[\w-]+$/.test(segment) && !PLAIN_ROUTES.includes(segment);
}

/** Whether a browser is opening the URL. */
export function wantsPage({ headers }: Request): boolean {
  return headers.get("accept")?.includes("text/html") ?? false;
}

function urlOf(request: Request): string {
  try {
    return request.url;
  } catch {
    return "";
  }
}
