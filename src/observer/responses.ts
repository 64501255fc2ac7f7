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
  // Compression would hold the parts of a stream back.
  const streaming: Record<string, string> = body instanceof ReadableStream
    ? { "cache-control": "no-store, no-transform" }
    : {};
  return new Response(body, { status, headers: { ...HEADERS, ...streaming, ...headers } });
}

/** A one-line plain-text response. */
export function text(status: number, line: string, headers: Readonly<Record<string, string>> = {}): Response {
  return answer(status, `${line}\n`, { "content-type": "text/plain; charset=utf-8", ...headers });
}

/** A JSON response; `body` is already serialized. */
export function json(body: string, status = 200, headers: Readonly<Record<string, string>> = {}): Response {
  return answer(status, body, { "content-type": "application/json; charset=utf-8", ...headers });
}

/** Redirects to another segment of the same path, dropping the query. */
export function redirect(segment: string, headers: Readonly<Record<string, string>> = {}): Response {
  // The "./" prefix keeps a segment from being read as a host or a scheme.
  return text(303, "See Other", { location: `./${segment}`, ...headers });
}
