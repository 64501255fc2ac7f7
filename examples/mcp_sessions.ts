/**
 * The sessions that a server of the Model Context Protocol (MCP) needs, as a module to copy. A session expires 30
 * minutes after its last request, even if its stream is open, and an unknown or expired id gets a 404. A client resumes
 * its server-sent events with the header `Last-Event-ID`, and gets all messages of its session without it.
 *
 * Add authentication and the protocol's own messages to `handle`. To send a message to a client, call
 * `ask(entities.at(Sessions, id)).notify({ message })` on any replica. An open stream ends only when the entities
 * close, so limit the wait for `server.shutdown()`.
 *
 * @module
 */

import { ask, type MessagesOf } from "@cinema/cinema";
import { type DurableContextOf, DurableMethodActor, Entities, type Entity, entity } from "@cinema/cinema/durable";

class Log {
  isOpen = false;
  opened(): void {
    this.isOpen = true;
  }
  sent(_: { json: string }): void {}
}

class Session extends DurableMethodActor<Log> {
  open(_: object, ctx: DurableContextOf<Session>): void {
    this.persist({ type: "opened" });
    this.touch({}, ctx);
  }
  /** Returns whether the session exists, and postpones its expiry by 30 minutes. */
  touch(_: object, ctx: DurableContextOf<Session>): boolean {
    if (this.state.isOpen) ctx.runLater(1_800_000, { type: "close" });
    return this.state.isOpen;
  }
  notify({ message }: { message: object }): void {
    // Convert it here, so that a message which is not JSON fails this call, and not the stream.
    if (this.state.isOpen) this.persist({ type: "sent", json: JSON.stringify(message) });
  }
  close(_: object, ctx: DurableContextOf<Session>): void {
    ctx.delete();
  }
}
export const Sessions: Entity<MessagesOf<Session>> = entity<Session>("session");

export const entities: Entities = await Entities.open("data/sessions.db");
entities.host(Sessions, () => new Session(new Log()));

const status = (code: number): Response => new Response(null, { status: code });

/** Pass this function to Deno.serve. */
export async function handle(request: Request): Promise<Response> {
  if (!["GET", "POST", "DELETE"].includes(request.method)) return status(405);
  const id = request.headers.get("mcp-session-id");
  if (id === null) return request.method === "POST" ? await openSession() : status(400);
  if (!/^[0-9a-f-]{36}$/.test(id)) return status(404);
  // `keys` only reads the store, so an unknown id starts no actor.
  const [stored] = await Array.fromAsync(entities.keys(Sessions, { prefix: id, limit: 1 }));
  if (stored !== id) return status(404);
  if (request.method === "GET") return await stream(id, request.headers.get("last-event-id"));

  const session = ask(entities.at(Sessions, id));
  if (!await session.touch()) return status(404);
  if (request.method === "DELETE") await session.close();
  return status(202); // for a POST, handle the client's message here
}

async function openSession(): Promise<Response> {
  const id = crypto.randomUUID();
  await ask(entities.at(Sessions, id)).open();
  return new Response(null, { headers: { "mcp-session-id": id } });
}

async function stream(id: string, lastEventId: string | null): Promise<Response> {
  const session = ask(entities.at(Sessions, id));
  let items;
  try {
    items = entities.follow(Sessions, id, Log, { after: lastEventId || undefined });
  } catch (error) {
    if (error instanceof TypeError) return status(400); // the header is not a cursor
    throw error;
  }
  // Follow first, and then check. Otherwise the stream could miss a deletion, and never end.
  let isOpen = false;
  try {
    await items.ready;
    isOpen = await session.touch();
  } finally {
    if (!isOpen) await items.cancel();
  }
  if (!isOpen) return status(404);

  const events = items.pipeThrough(
    new TransformStream({
      async transform(item, output) {
        // After a restore or a compaction, the client opens a new session instead of silently missing messages.
        if (item.kind === "reset") await session.close();
        if (item.kind === "reset" || item.event.type === "~deleted") output.terminate();
        else if (item.event.type === "sent") {
          output.enqueue(`id: ${item.cursor}\ndata: ${item.event.json}\n\n`);
        }
      },
    }),
  );
  const headers = { "content-type": "text/event-stream", "cache-control": "no-cache" };
  return new Response(events.pipeThrough(new TextEncoderStream()), { headers });
}
