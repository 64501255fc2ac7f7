// Servers that fail once, and then want the same port again.

import type { Context } from "../../mod.ts";
import { act, type Do } from "../support/scripted.ts";
import { fail, IDLE_STREAMS, inEachTree, newSystem, outcomeOf, plant, type Row, type Tree, turns } from "./stage.ts";

const hostname = "127.0.0.1";

/** The port of the first start, which every later start takes too. */
interface Place {
  port: number;
}

function serve(at: Place, signal: AbortSignal): Deno.HttpServer {
  const server = Deno.serve({ hostname, port: at.port, signal, onListen() {} }, () => new Response("Hello"));
  at.port = server.addr.port;
  return server;
}

async function run(at: Place, signal: AbortSignal): Promise<void> {
  await serve(at, signal).finished;
}

function listen(at: Place, ctx: Context<Do>, wrap: (listener: Deno.Listener) => AsyncIterable<Deno.Conn>): void {
  const listener = Deno.listen({ hostname, port: at.port });
  at.port = listener.addr.port;
  ctx.addStream(wrap(listener), { item: (conn) => conn.close() });
}

/** `started` does not await what these return. */
const KINDS: Record<string, (at: Place, ctx: Context<Do>) => unknown> = {
  "listener": (at, ctx) => listen(at, ctx, (listener) => listener),
  "wrapped listener": (at, ctx) => listen(at, ctx, (listener) => ReadableStream.from(listener)),
  "serve": (at, ctx) => serve(at, ctx.signal),
  "serve in a handler": (at, ctx) => ctx.address.doSend(act(() => void serve(at, ctx.signal))),
  "serve unawaited": (at, ctx) => run(at, ctx.signal),
  "serve unawaited, caught": (at, ctx) => run(at, ctx.signal).catch((error) => error),
  "optional serve, port taken": (at, ctx) => run(at, ctx.signal),
};

/** The port is in use if it cannot be taken, so nothing has to connect to it. */
function isInUse(port: number): boolean {
  try {
    Deno.listen({ hostname, port }).close();
    return false;
  } catch {
    return true;
  }
}

/** Lets the event loop poll its sockets, and the actors react. */
async function settle(): Promise<void> {
  await new Promise((resolve) => setTimeout(resolve, 5));
  await turns(10);
}

async function play(kind: string, stream: string, tree: Tree): Promise<string> {
  using taken = kind.includes("taken") ? Deno.listen({ hostname, port: 0 }) : undefined;
  const system = newSystem();
  const at = { port: taken?.addr.port ?? 0 };
  const subject = plant(system, tree, (ctx) => {
    IDLE_STREAMS[stream]!(ctx);
    KINDS[kind]!(at, ctx);
  });
  await settle();
  await fail(subject.addr);
  // A child that escalates is replaced, and its address with it.
  const answeredBy = tree !== "child" && await subject.addr.send(act(() => subject.starts)).catch((error) => error);
  await settle();
  await settle();
  const isWiped = subject.addr.isAlive && answeredBy !== false && answeredBy !== subject.starts;
  const outcome = outcomeOf(subject, isInUse(at.port), isWiped ? "wiped" : undefined);
  await system.shutdown();
  await settle();
  return outcome;
}

export const SERVERS: Map<string, Row> = new Map();
for (const kind of Object.keys(KINDS)) {
  for (const stream of Object.keys(IDLE_STREAMS)) {
    SERVERS.set(`${kind} / ${stream}`, inEachTree((tree) => play(kind, stream, tree)));
  }
}
