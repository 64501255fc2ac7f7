/**
 * The messages of the store. Their wire format is that of the same example in Cinema for Rust.
 *
 * @module
 */

import type { Message } from "@cinema/cinema";
import { type Protocol, protocol } from "@cinema/cinema/remote";
import protobuf from "protobufjs";

/** Gets a value, or `null` if there is none. */
export interface Get extends Message<{ readonly value?: string | null }> {
  readonly type: "get";
  readonly key: string;
}

/** Sets a value. */
export interface Set extends Message<{ readonly success: boolean }> {
  readonly type: "set";
  readonly key: string;
  readonly value: string;
}

/** Deletes a value. The reply says whether there was one. */
export interface Delete extends Message<{ readonly deleted: boolean }> {
  readonly type: "delete";
  readonly key: string;
}

/** Lists the keys that begin with a prefix. */
export interface Keys extends Message<{ readonly keys: readonly string[] }> {
  readonly type: "keys";
  readonly prefix: string;
}

/** All messages of the store. */
export type StoreMessage = Get | Set | Delete | Keys;

/** The name that the store is registered under, in the whole cluster. */
export const STORE = "kv-store";

const { root } = protobuf.parse(`
  syntax = "proto3";
  message GetRequest { string key = 1; }
  message GetResponse { optional string value = 1; }
  message SetRequest { string key = 1; string value = 2; }
  message SetResponse { bool success = 1; }
  message DeleteRequest { string key = 1; }
  message DeleteResponse { bool deleted = 1; }
  message KeysRequest { string prefix = 1; }
  message KeysResponse { repeated string keys = 1; }
`);

/** The wire names and codecs of one message. */
const codec = (verb: string) => ({
  name: `distributed_kv::proto::${verb}Request`,
  request: root.lookupType(`${verb}Request`),
  reply: root.lookupType(`${verb}Response`),
  replyName: `distributed_kv::proto::${verb}Response`,
});

/** The protocol of the store. */
export const StoreProtocol: Protocol<StoreMessage> = protocol<StoreMessage>({
  get: codec("Get"),
  set: codec("Set"),
  delete: codec("Delete"),
  keys: codec("Keys"),
});
