// Cap'n Web over the sockets of `ws`, which turns Nagle's algorithm off.
// Over Deno's own WebSocket a small call takes 40 ms.

import { once } from "node:events";
import { createRequire } from "node:module";
import { type Call, hostname, type Setup } from "../contender.ts";

const require = createRequire(import.meta.url);
const { RpcTarget, newWebSocketRpcSession } = require("capnweb");
const { WebSocket, WebSocketServer } = require("ws");

class Echo extends RpcTarget {
  echo(value: unknown): unknown {
    return value;
  }
}

export async function serve(): Promise<number> {
  const server = new WebSocketServer({ host: hostname, port: 0 });
  server.on("connection", (socket: unknown) => newWebSocketRpcSession(socket, new Echo()));
  await once(server, "listening");
  return server.address().port;
}

export function connect({ port }: Setup): Call {
  const stub = newWebSocketRpcSession(new WebSocket(`ws://${hostname}:${port}`));
  return (_, value) => stub.echo(value);
}
