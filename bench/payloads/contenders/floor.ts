// A bare socket with one call at a time. A frame has a kind, a length, and JSON or raw bytes, in a reused buffer.

import { type Call, hostname, type Setup } from "../contender.ts";
import { bytesOf, fromBytes, isBinary, type Kind, KINDS, revived } from "../values.ts";

const HEADER_BYTES = 5;
const frame = new Uint8Array(2 ** 22);
const header = new DataView(frame.buffer);
const body = frame.subarray(HEADER_BYTES);
const encoder = new TextEncoder();
const decoder = new TextDecoder();

async function send(conn: Deno.Conn, kind: Kind, value: unknown): Promise<void> {
  const bytes = isBinary(kind) ? bytesOf(value) : undefined;
  if (bytes !== undefined) body.set(bytes);
  const length = bytes?.length ?? encoder.encodeInto(JSON.stringify(value), body).written;
  header.setUint8(0, KINDS.indexOf(kind));
  header.setUint32(1, length);
  for (let at = 0; at < HEADER_BYTES + length;) at += await conn.write(frame.subarray(at, HEADER_BYTES + length));
}

async function receive(conn: Deno.Conn): Promise<{ kind: Kind; value: unknown }> {
  for (let end = 0; end < HEADER_BYTES + header.getUint32(1);) {
    const read = await conn.read(frame.subarray(end));
    if (read === null) throw new Error("The connection has ended");
    end += read;
  }
  const kind = KINDS[header.getUint8(0)]!;
  const bytes = body.subarray(0, header.getUint32(1));
  if (kind === "bytes") return { kind, value: bytes.slice() };
  return { kind, value: isBinary(kind) ? fromBytes(kind, bytes) : revived(kind, JSON.parse(decoder.decode(bytes))) };
}

async function echo(conn: Deno.Conn): Promise<never> {
  (conn as Partial<Deno.TcpConn>).setNoDelay?.(true);
  for (;;) {
    const { kind, value } = await receive(conn);
    await send(conn, kind, value);
  }
}

export function serve({ tls }: Setup): number {
  const listener = tls ? Deno.listenTls({ hostname, port: 0, ...tls }) : Deno.listen({ hostname, port: 0 });
  listener.accept().then(echo).catch(() => Deno.exit());
  return listener.addr.port;
}

export async function connect({ port, tls }: Setup): Promise<Call> {
  const tcp = await Deno.connect({ hostname, port });
  tcp.setNoDelay(true);
  const conn = tls ? await Deno.startTls(tcp, { hostname, caCerts: [tls.ca] }) : tcp;
  return async (kind, value) => {
    await send(conn, kind, value);
    return (await receive(conn)).value;
  };
}
