/**
 * Fetches one page, and finds its links.
 *
 * @module
 */

export const FETCH_TIMEOUT_MS = 5_000;

export interface Page {
  /** The HTTP status, or why there is none. */
  readonly status: number | string;
  /** Absolute URLs. */
  readonly links: readonly string[];
}

export type FetchPage = (url: string, signal: AbortSignal) => Promise<Page>;

/** A redirect counts as a link. Following it here could fetch its target twice, or leave the crawled hosts. */
export async function fetchPage(url: string, signal: AbortSignal): Promise<Page> {
  const response = await fetch(url, {
    redirect: "manual",
    signal: AbortSignal.any([signal, AbortSignal.timeout(FETCH_TIMEOUT_MS)]),
  });
  const hrefs: string[] = [];
  const location = response.headers.get("location");
  if (location !== null) hrefs.push(location);
  if (response.ok && response.headers.get("content-type")?.startsWith("text/html")) {
    const html = await response.text();
    for (const [, href = ""] of html.matchAll(/href="([^"]*)"/g)) hrefs.push(href.replaceAll("&amp;", "&"));
  } else {
    await response.body?.cancel();
  }
  return { status: response.status, links: hrefs.flatMap((href) => URL.parse(href, url)?.href ?? []) };
}
