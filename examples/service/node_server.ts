/**
 * The part of `Deno.serve` that this service uses, for Node.js. On Deno it is never loaded.
 *
 * @module
 */

import { createServer, type IncomingMessage, type ServerResponse } from "node:http";
import { Readable } from "node:stream";
import { pipeline } from "node:stream/promises";

type Handler = (request: Request, info: { remoteAddr: { hostname: string } }) => Promise<Response>;

/** Listens until the result is disposed of, which waits for the requests in progress. */
export function serve(
  { hostname, port, onListen }: { hostname: string; port: number; onListen: (address: { port: number }) => void },
  handler: Handler,
): AsyncDisposable {
  const server = createServer((incoming, outgoing) => {
    // A connection that is kept alive would delay the shutdown.
    outgoing.on("close", () => server.listening || server.closeIdleConnections());
    answer(handler, incoming, outgoing).catch(() => outgoing.destroy());
  });
  return server.listen(port, hostname, () => onListen(server.address() as { port: number }));
}

async function answer(handler: Handler, incoming: IncomingMessage, outgoing: ServerResponse): Promise<void> {
  const { method = "GET", url = "/", headers, socket } = incoming;
  const hasBody = method !== "GET" && method !== "HEAD";
  const body = hasBody ? ReadableStream.from(incoming.iterator({ destroyOnReturn: false })) : null;
  const init = { method, headers: headers as Record<string, string>, body, duplex: "half" };
  const request = new Request(new URL(url, `http://${headers.host}`), init);
  const response = await handler(request, { remoteAddr: { hostname: socket.remoteAddress ?? "" } }).catch((error) => {
    console.error(error);
    return new Response(null, { status: 500 });
  });
  outgoing.writeHead(response.status, [...response.headers].flat());
  if (response.body === null) outgoing.end();
  else await pipeline(Readable.fromWeb(response.body as never), outgoing);
  incoming.resume(); // discards what the handler has not read
}
