// gRPC with a schema for each value. Like @grpc/proto-loader, it converts messages from and to plain objects.

import { createRequire } from "node:module";
import { promisify } from "node:util";
import { type Call, hostname, type Setup } from "../contender.ts";
import { bytesOf, fromBytes, isBinary, type Kind, KINDS, revived } from "../values.ts";

const require = createRequire(import.meta.url);
const grpc = require("@grpc/grpc-js");

const USER = "uint32 id = 1; string name = 2; string email = 3; double balance = 4; optional bool active = 5;";
const { root } = require("protobufjs").parse(`syntax = "proto3";
  message User { ${USER} }
  message DatedUser { ${USER} double at = 6; }
  message Address { string street = 1; string city = 2; string country = 3; }
  message Item { string sku = 1; string title = 2; uint32 count = 3; uint32 cents = 4; }
  message Order { string id = 1; User customer = 2; Address address = 3; repeated Item items = 4; }
  message Of_tiny { uint32 value = 1; }
  message Of_order { Order value = 1; }
  message Of_rows { repeated User value = 1; }
  message Of_dated { repeated DatedUser value = 1; }
  message Of_text { string value = 1; }
  message Of_bytes { bytes value = 1; }
  message Of_floats { bytes value = 1; }
  message Of_numbers { repeated double value = 1; }`);

function methodOf(kind: Kind): object {
  const type = root.lookupType(`Of_${kind}`);
  function write(value: unknown): Uint8Array {
    return type.encode(type.fromObject({ value: isBinary(kind) ? bytesOf(value) : value })).finish();
  }
  function read(body: Uint8Array): unknown {
    const { value } = type.toObject(type.decode(body), { defaults: true });
    return isBinary(kind) ? fromBytes(kind, bytesOf(value)) : revived(kind, value);
  }
  return {
    path: `/Echo/${kind}`,
    requestStream: false,
    responseStream: false,
    requestSerialize: write,
    responseSerialize: write,
    requestDeserialize: read,
    responseDeserialize: read,
  };
}

const service = Object.fromEntries(KINDS.map((kind) => [kind, methodOf(kind)]));

export function serve(): Promise<number> {
  const server = new grpc.Server();
  const echo = (call: { request: unknown }, done: (error: null, reply: unknown) => void) => done(null, call.request);
  server.addService(service, Object.fromEntries(KINDS.map((kind) => [kind, echo])));
  return promisify(server.bindAsync).call(server, `${hostname}:0`, grpc.ServerCredentials.createInsecure());
}

export function connect({ port }: Setup): Call {
  const Client = grpc.makeGenericClientConstructor(service, "Echo");
  const client = new Client(`${hostname}:${port}`, grpc.credentials.createInsecure());
  return (kind, value) =>
    new Promise((resolve, reject) => {
      client[kind](value, (error: Error | null, reply: unknown) => error ? reject(error) : resolve(reply));
    });
}
