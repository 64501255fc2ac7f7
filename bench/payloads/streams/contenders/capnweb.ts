// Cap'n Web over the sockets of `ws`, without encryption.

import { once } from "node:events";
import { createRequire } from "node:module";
import { hostname, type Setup } from "../../contender.ts";
import { type Feed, type Open, sourceOf } from "../feed.ts";

const require = createRequire(import.meta.url);
const { RpcTarget, newWebSocketRpcSession } = require("capnweb");
const { WebSocket, WebSocketServer } = require("ws");

class Feeder extends RpcTarget {
  open(feed: Feed): ReadableStream<unknown> {
    return sourceOf(feed);
  }
}

export async function serve(): Promise<number> {
  const server = new WebSocketServer({ host: hostname, port: 0 });
  server.on("connection", (socket: unknown) => newWebSocketRpcSession(socket, new Feeder()));
  await once(server, "listening");
  return server.address().port;
}

export function connect({ port }: Setup): Open {
  const stub = newWebSocketRpcSession(new WebSocket(`ws://${hostname}:${port}`));
  return (feed) => stub.open(feed);
}
