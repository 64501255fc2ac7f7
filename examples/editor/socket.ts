/**
 * Speaks the protocol of `y-websocket` on one socket. After any failure it closes the socket: the client then connects
 * again, and each side sends what the other lacks.
 *
 * @module
 */

import { ask } from "@cinema/cinema";
import type { Entities } from "@cinema/cinema/durable";
import * as decoding from "lib0/decoding";
import * as encoding from "lib0/encoding";
import { encodeCursor, OwnCursor } from "./cursors.ts";
import { Documents, type News } from "./documents.ts";

/** The types of frames. */
const SYNC = 0;
const AWARENESS = 1;
const QUERY_AWARENESS = 3;

/** The types of a `SYNC` frame. */
const VECTOR = 0;
const MISSING = 1;
const UPDATE = 2;

/** WebSockets have no backpressure, so what waits in each direction needs a limit. */
const WAITING_BYTES_MAX = 8 * 2 ** 20;
const WAITING_FRAMES_MAX = 500;

/** Connects a socket to the document with this key. */
export function serveSocket(entities: Entities, key: string, socket: WebSocket): void {
  const document = ask(entities.at(Documents, key));
  const closed = new AbortController();
  const waiting = { frames: 0, bytes: 0 };
  const own = new OwnCursor();
  let isSubscribed = false;

  function fail(error: unknown): void {
    if (closed.signal.aborted) return;
    const cause = error instanceof Error && error.cause !== undefined ? ` (${error.cause})` : "";
    console.warn(`Closing a socket of "${key}": ${error}${cause}`);
    closed.abort();
    socket.close();
  }

  function send(frame: Uint8Array): void {
    if (socket.bufferedAmount > WAITING_BYTES_MAX) throw new Error("The client reads too slowly");
    if (socket.readyState === WebSocket.OPEN) socket.send(frame as Uint8Array<ArrayBuffer>);
  }

  function forward(news: News): void {
    if (news === "who is here") return send(Uint8Array.of(QUERY_AWARENESS));
    if ("update" in news) return send(frameOf([SYNC, UPDATE], news.update));
    own.heard(news.cursor);
    send(frameOf([AWARENESS], encodeCursor(news.cursor)));
  }

  async function catchUp(vector: Uint8Array): Promise<void> {
    const stored = await document.sync({ vector });
    if (stored === null) return catchUp(vector); // the document is still loading
    send(frameOf([SYNC, MISSING], stored.update));
    send(frameOf([SYNC, VECTOR], stored.vector)); // the client answers with the edits that were not stored
    await document.relay({ news: "who is here" });
  }

  async function subscribe(vector: Uint8Array): Promise<void> {
    isSubscribed = true;
    for await (const item of entities.subscribe<News>(Documents, key, { signal: closed.signal })) {
      if (item.kind === "reset") await catchUp(vector);
      else forward(item.value);
    }
    socket.close(); // this replica is shutting down
  }

  async function receive(frame: Uint8Array): Promise<void> {
    if (waiting.frames > WAITING_FRAMES_MAX || waiting.bytes > WAITING_BYTES_MAX) throw new Error("It sends too much");
    const decoder = decoding.createDecoder(frame);
    const type = decoding.readVarUint(decoder);
    const cursor = type === AWARENESS && own.take(decoding.readVarUint8Array(decoder));
    if (cursor) await document.relay({ news: { cursor } });
    if (type !== SYNC) return;
    const step = decoding.readVarUint(decoder);
    const bytes = decoding.readVarUint8Array(decoder);
    if (step !== VECTOR) await document.edit({ update: bytes });
    else if (isSubscribed) await catchUp(bytes);
    else subscribe(bytes).catch(fail);
  }

  socket.binaryType = "arraybuffer";
  socket.onclose = () => {
    closed.abort();
    // If this fails, the other clients drop the cursor after 30 s.
    if (own.latest) document.relay({ news: { cursor: { ...own.latest, json: "null" } } }).catch(fail);
  };
  socket.onmessage = async ({ data }) => {
    if (!(data instanceof ArrayBuffer)) return fail("It sends text");
    waiting.frames++;
    waiting.bytes += data.byteLength;
    await receive(new Uint8Array(data)).catch(fail);
    waiting.frames--;
    waiting.bytes -= data.byteLength;
  };
}

function frameOf(types: number[], bytes: Uint8Array): Uint8Array {
  return encoding.encode((encoder) => {
    for (const type of types) encoding.writeVarUint(encoder, type);
    encoding.writeVarUint8Array(encoder, bytes);
  });
}
