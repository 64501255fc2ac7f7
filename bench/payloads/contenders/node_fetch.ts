// `fetch` and `node:https` on Node.js, with the bodies of `fetch.ts`.

import { Buffer } from "node:buffer";
import { once } from "node:events";
import { createServer } from "node:https";
import type { AddressInfo } from "node:net";
// @ts-ignore Node.js has this function, but the types of Deno lack it.
import { setDefaultCACertificates } from "node:tls";
import { type Call, hostname, type Setup } from "../contender.ts";
import { fromBytes, isBinary, type Kind, revived } from "../values.ts";
import { bodyOf, callTo } from "./fetch.ts";

export async function serve({ tls }: Setup): Promise<number> {
  const server = createServer({ ...tls, keepAliveTimeout: 300_000 }, async (request, response) => {
    const kind = request.url!.slice(1) as Kind;
    const body = Buffer.concat(await request.toArray());
    // The `slice` of a Buffer does not copy, so `fromBytes` needs a plain array.
    const bytes = new Uint8Array(body.buffer, body.byteOffset, body.length);
    response.end(bodyOf(kind, isBinary(kind) ? fromBytes(kind, bytes) : revived(kind, JSON.parse(body.toString()))));
  });
  await once(server.listen(0, hostname), "listening");
  return (server.address() as AddressInfo).port;
}

export function connect({ port, tls }: Setup): Call {
  setDefaultCACertificates([tls!.ca]);
  return callTo(`https://${hostname}:${port}`);
}
