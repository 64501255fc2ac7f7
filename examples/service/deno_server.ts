/**
 * The HTTP server for `--no-websockets`. It uses `Deno.serve`, which takes less CPU time, and also speaks HTTP/2.
 *
 * @module
 */

import type { Handler, ListenOptions } from "./node_server.ts";

/** This lets the file pass `tsc` in a project for Node.js. */
declare const Deno: { serve(options: ListenOptions, handler: Handler): AsyncDisposable };

/** Listens until the result is disposed of. The gateway refuses WebSockets here, so its clients use HTTP. */
export function serveWithoutWebSockets(options: ListenOptions, handler: Handler): AsyncDisposable {
  if (!("Deno" in globalThis)) throw new Error("Cannot use --no-websockets: it needs Deno");
  return Deno.serve(options, async (request, info) => uncached(await handler(request, info)));
}

/** A proxy or a CDN could otherwise serve an old balance or health check. A route's own header takes precedence. */
function uncached(response: Response): Response {
  if (response.headers.has("cache-control")) return response;
  try {
    response.headers.set("cache-control", "no-store");
    return response;
  } catch {
    // The headers of a redirect or of a fetched response are immutable. Copying every response would be slower.
    return uncached(new Response(response.body, response));
  }
}
