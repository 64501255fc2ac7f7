/**
 * HTTP responses with security headers.
 * @module
 */

/** Forbids foreign scripts, framing, caching and referrers. */
const HEADERS: Readonly<Record<string, string>> = {
  "cache-control": "no-store",
  "content-security-policy": "default-src 'none'; script-src 'self'; style-src 'self'; connect-src 'self'; " +
    "img-src 'self' data:; base-uri 'none'; form-action 'none'; frame-ancestors 'none'",
  "cross-origin-opener-policy": "same-origin",
  "cross-origin-resource-policy": "same-origin",
  "referrer-policy": "no-referrer",
  "x-content-type-options": "nosniff",
};

/** An answer of any type. */
export function answer(
  status: number,
  body: string | ReadableStream<Uint8Array> | null,
  headers: Readonly<Record<string, string>>,
): Response {
  return new Response(body, { status, headers: { ...HEADERS, ...headers } });
}

/** A one-line plain-text response. */
export function text(status: number, line: string, headers: Readonly<Record<string, string>> = {}): Response {
  return answer(status, `${line}\n`, { "content-type": "text/plain; charset=utf-8", ...headers });
}

/** A JSON response; `body` is already serialized. */
export function json(body: string): Response {
  return answer(200, body, { "content-type": "application/json; charset=utf-8" });
}

/** Redirects to another segment of the same path, dropping the query. */
export function redirect(segment: string, headers: Readonly<Record<string, string>> = {}): Response {
  // The "./" prefix keeps a segment from being read as a host or a scheme.
  return text(303, "See Other", { location: `./${segment}`, ...headers });
}

/** Redirects with a meta refresh, so that the next request counts as same-origin even after a cross-site link. */
export function refreshed(segment: string, headers: Readonly<Record<string, string>> = {}): Response {
  const to = /^[\w.-]*$/.test(segment) ? segment : "";
  const page = `<!doctype html><meta http-equiv="refresh" content="0; url=./${to}"><title>Observer</title>\n`;
  return answer(200, page, { "content-type": "text/html; charset=utf-8", ...headers });
}
