/**
 * Is loaded before a service of the table, on Deno or Node.js. It adds routes below `/probe/` to the service's HTTP
 * server, and actors to its system. It listens for no signal, because that would hide a missing listener.
 *
 * @module
 */

import { type IncomingMessage, Server, type ServerResponse } from "node:http";
import process from "node:process";
import { setTimeout as delay } from "node:timers/promises";
import { type ActorSystem, type AddrOf, ask, MethodActor } from "@cinema/cinema";

const { CONDITION } = process.env;

class Healthy extends MethodActor {
  greet(): string {
    return "Hello";
  }
  override async stopped(): Promise<void> {
    if (CONDITION === "SIGTERM twice") process.kill(process.pid, "SIGTERM");
    if (CONDITION === "SIGINT twice") process.kill(process.pid, "SIGINT");
    await delay(100);
    console.log("Probe: cleaned up");
  }
}

class Hanging extends MethodActor {
  hang(): Promise<void> {
    console.log("Probe: arrived");
    return delay(1e9);
  }
}

let actors: { healthy: AddrOf<Healthy>; hanging: AddrOf<Hanging> } | undefined;

/** The healthy actor is the older one, so its clean-up has to wait for the hanging one. */
function probeSystem(system: ActorSystem): void {
  actors ??= { healthy: system.spawn(() => new Healthy()), hanging: system.spawn(() => new Hanging()) };
  console.log("Probe: spawned");
  if (CONDITION === "a signal during the start") signalStart();
}

let startEvents = 0;

/** Sends the signal as soon as the service has both actors and a server, before it runs its next statement. */
function signalStart(): void {
  if (++startEvents === 2) process.kill(process.pid, "SIGTERM");
}

async function* bodyOf(path: string, upload: AsyncIterable<unknown> | null): AsyncGenerator<string> {
  if (path === "/probe/ready") return yield "Ready";
  if (path === "/probe/hang") return yield await ask(actors!.hanging).hang().then(String, String);
  console.log("Probe: arrived");
  if (path === "/probe/upload") await Array.fromAsync(upload!);
  while (path === "/probe/endless") yield await delay(100, "More");
  if (path === "/probe/open") {
    process.kill(process.pid, "SIGTERM");
    await delay(300);
    yield await ask(actors!.healthy).greet();
  }
}

function probeRequest(request: Request): Response | Promise<Response> | undefined {
  const { pathname } = new URL(request.url);
  if (!pathname.startsWith("/probe/")) return undefined;
  if (pathname === "/probe/socket") return Deno.upgradeWebSocket(request).response;
  const body = bodyOf(pathname, request.body);
  if (pathname !== "/probe/endless") return Array.fromAsync(body).then((parts) => new Response(parts.join("")));
  return new Response(ReadableStream.from(body).pipeThrough(new TextEncoderStream()));
}

async function answer(request: IncomingMessage, response: ServerResponse): Promise<void> {
  for await (const text of bodyOf(request.url!, request)) response.write(text);
  response.end();
}

const { emit } = Server.prototype;
Server.prototype.emit = function (this: Server, name: string, ...args: unknown[]): boolean {
  if (name === "listening" && CONDITION === "a signal during the start") signalStart();
  const [request, response] = args as [IncomingMessage, ServerResponse];
  if (name !== "request" || !request.url!.startsWith("/probe/")) return Reflect.apply(emit, this, [name, ...args]);
  answer(request, response).catch(console.error);
  return true;
};

if (globalThis.Deno) {
  const { serve } = Deno;
  Object.defineProperty(Deno, "serve", {
    value(
      options: Deno.ServeTcpOptions & Deno.ServeInit,
      handler: Deno.ServeHandler = options.handler,
    ): Deno.HttpServer {
      const address = { hostname: "127.0.0.1", port: Number(process.env["PORT"]) };
      if (CONDITION === "a signal during the start") signalStart();
      return serve({ ...options, ...address }, (request, info) => probeRequest(request) ?? handler(request, info));
    },
  });
}

Object.assign(globalThis, { probeSystem });
