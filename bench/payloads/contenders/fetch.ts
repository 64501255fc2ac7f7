// `fetch` and `Deno.serve`, with a body of JSON or raw bytes, and without compression.

import { type Call, hostname, type Setup } from "../contender.ts";
import { bytesOf, fromBytes, isBinary, type Kind, revived } from "../values.ts";

export function bodyOf(kind: Kind, value: unknown): BodyInit {
  return isBinary(kind) ? bytesOf(value) : JSON.stringify(value);
}

async function valueOf(kind: Kind, body: Request | Response): Promise<unknown> {
  return isBinary(kind) ? fromBytes(kind, await body.bytes()) : revived(kind, await body.json());
}

export function serve({ tls }: Setup): number {
  return Deno.serve({ hostname, port: 0, onListen() {}, ...tls }, async (request) => {
    const kind = request.url.slice(request.url.lastIndexOf("/") + 1) as Kind;
    return new Response(bodyOf(kind, await valueOf(kind, request)));
  }).addr.port;
}

export function connect({ port, tls }: Setup): Call {
  const client = Deno.createHttpClient({ caCerts: tls ? [tls.ca] : [] });
  return callTo(`${tls ? "https" : "http"}://${hostname}:${port}`, { client });
}

export function callTo(origin: string, init: object = {}): Call {
  const options = { ...init, method: "POST", headers: { "accept-encoding": "identity" } };
  return async (kind, value) =>
    await valueOf(kind, await fetch(`${origin}/${kind}`, { ...options, body: bodyOf(kind, value) }));
}
