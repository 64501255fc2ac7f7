// Server streaming of gRPC. Bytes are sent as they are, and objects as JSON.

import { Buffer } from "node:buffer";
import { once } from "node:events";
import { createRequire } from "node:module";
import type { Writable } from "node:stream";
import { promisify } from "node:util";
import { hostname, type Setup } from "../../contender.ts";
import { type Feed, type Open, sourceOf } from "../feed.ts";

const grpc = createRequire(import.meta.url)("@grpc/grpc-js");

const toJson = (value: unknown) => Buffer.from(JSON.stringify(value));
const fromJson = (bytes: Buffer) => JSON.parse(bytes.toString());
const method = { requestStream: false, responseStream: true, requestSerialize: toJson, requestDeserialize: fromJson };
const service = {
  bytes: {
    ...method,
    path: "/Feeder/Bytes",
    responseSerialize: ({ buffer }: Uint8Array) => Buffer.from(buffer),
    responseDeserialize: (bytes: Buffer) => bytes,
  },
  objects: { ...method, path: "/Feeder/Objects", responseSerialize: toJson, responseDeserialize: fromJson },
};

async function send(call: Writable & { request: Feed }): Promise<void> {
  for await (const chunk of sourceOf(call.request)) if (!call.write(chunk)) await once(call, "drain");
  call.end();
}

export function serve({ tls }: Setup): Promise<number> {
  const server = new grpc.Server();
  server.addService(service, { bytes: send, objects: send });
  const pair = tls && { "private_key": Buffer.from(tls.key), "cert_chain": Buffer.from(tls.cert) };
  const credentials = pair ? grpc.ServerCredentials.createSsl(null, [pair]) : grpc.ServerCredentials.createInsecure();
  return promisify(server.bindAsync).call(server, `${hostname}:0`, credentials);
}

export function connect({ port, tls }: Setup): Open {
  const Client = grpc.makeGenericClientConstructor(service, "Feeder");
  const credentials = tls ? grpc.credentials.createSsl(Buffer.from(tls.ca)) : grpc.credentials.createInsecure();
  const options = { "grpc.ssl_target_name_override": "localhost", "grpc.enable_http_proxy": 0 };
  const client = new Client(`${hostname}:${port}`, credentials, options);
  return (feed) => client[feed.kind](feed);
}
