/**
 * One side of the benchmark, in a process of its own: a gateway on SQLite, or a bare broadcast that neither checks nor
 * stores. It prints its port, says what it uses at `/usage`, replaces its gateway at `/deploy`, and ends
 * with its input.
 *
 * @module
 */

import process from "node:process";
import { delay } from "@std/async";
import { ActorSystem, type Message } from "@cinema/cinema";
import { DurableActor, Entities, entity, SqliteStore } from "@cinema/cinema/durable";
import { type Gateway, gateway, type GatewayUser, type SocketListener, type StandardSchema } from "@cinema/cinema/web";

interface Say extends Message {
  type: "say";
  user: string;
  text: string;
}
const Rooms = entity<Say>("room");
class Log {
  said(_: { user: string; text: string }): void {}
}
class Room extends DurableActor<Say, Log> {
  say({ user, text }: Say): void {
    this.persist({ type: "said", user, text });
  }
}
const Line: StandardSchema<{ text: string }> = {
  "~standard": {
    validate(value) {
      const { text } = value as { text: unknown };
      return typeof text === "string" ? { value: { text } } : { issues: [{ message: "text must be a string" }] };
    },
  },
};

type Handler = (request: Request) => Response | Promise<Response>;

function gatewayOf(entities: Entities, userOf: (id: string) => GatewayUser | Promise<GatewayUser>): Gateway<unknown> {
  return gateway(entities, {
    origins: [],
    authenticate: (token) => userOf(token ?? "guest"),
    kinds: ({ expose, accept }) => ({
      room: expose(Rooms, {
        allow: () => true,
        send: { say: accept(Line, ({ text }, user) => ({ text, user: user.id })) },
        follow: { state: Log, events: ["said"] },
      }),
    }),
  });
}

/** Looks users up one after another, at a fixed rate. */
function queuedLogins(perSecond: number): (id: string) => Promise<GatewayUser> {
  let freeAt = 0;
  return async (id) => {
    const now = performance.now();
    freeAt = Math.max(freeAt, now) + 1_000 / perSecond;
    await delay(freeAt - now);
    return { id };
  };
}

/** Deno's own upgrade, so that both sides have the same sockets. It is only safe because all clients are ours. */
function upgrade(request: Request, listener: SocketListener): Response {
  const { socket, response } = Deno.upgradeWebSocket(request, { protocol: "cinema.1", idleTimeout: 0 });
  socket.onopen = () => listener.open(socket);
  socket.onmessage = ({ data }) => listener.message(data);
  socket.onclose = () => listener.closed();
  return response;
}

async function openGateway(file: string): Promise<Handler> {
  const entities = await Entities.open(new ActorSystem(), { store: await SqliteStore.open(file) });
  entities.host(Rooms, () => new Room(new Log()));
  let api = gatewayOf(entities, (id) => ({ id }));
  return (request) => {
    const [, loginsPerSecond] = request.url.split("/deploy?");
    if (loginsPerSecond === undefined) return api.fetch(request, upgrade);
    const old = api;
    api = gatewayOf(entities, queuedLogins(Number(loginsPerSecond)));
    return old.close().then(() => new Response());
  };
}

/** It speaks just enough of the gateway's frames to be measured by the same code. */
function openBare(): Handler {
  const readers = new Set<WebSocket>();
  return (request) => {
    const { socket, response } = Deno.upgradeWebSocket(request, { protocol: "cinema.1", idleTimeout: 0 });
    socket.onclose = () => readers.delete(socket);
    socket.onmessage = ({ data }) => {
      const { op, value } = JSON.parse(data);
      if (op === "hello") return socket.send('{"ready":{}}');
      if (op === "follow") return readers.add(socket), socket.send('{"items":[]}');
      if (op !== "send") return;
      const text = JSON.stringify({ items: [{ ...value, user: "guest" }] });
      for (const reader of readers) reader.send(text);
    };
    return response;
  };
}

function usage(isCollected: boolean): Response {
  // This kind of collection also gives free pages back, as V8 does by itself in an idle process.
  const thorough = { type: "major", execution: "sync", flavor: "last-resort" };
  if (isCollected) (globalThis as { gc?: (options: object) => void }).gc?.(thorough);
  const { user, system } = process.cpuUsage();
  return Response.json({ rssBytes: Deno.memoryUsage().rss, cpuMs: (user + system) / 1_000 });
}

const [file] = Deno.args;
const handler = file === undefined ? openBare() : await openGateway(file);
Deno.serve({ hostname: "127.0.0.1", port: 0, onListen: ({ port }) => console.log(port) }, (request) => {
  return request.url.includes("/usage") ? usage(request.url.endsWith("?gc")) : handler(request);
});
await Deno.stdin.readable.pipeTo(new WritableStream());
Deno.exit();
