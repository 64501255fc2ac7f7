/**
 * A WebSocket client that reads and answers nothing by itself.
 * @module
 */

import { assertStringIncludes } from "@std/assert";

/** Completes the handshake with a server on loopback, and returns the connection. */
export async function openRawSocket(url: string): Promise<Deno.Conn> {
  const { port, pathname } = new URL(url);
  using unlessOpened = new DisposableStack();
  const connection = unlessOpened.use(await Deno.connect({ hostname: "127.0.0.1", port: Number(port) }));
  const lines = [
    `GET ${pathname} HTTP/1.1`,
    "Host: localhost",
    "Connection: Upgrade",
    "Upgrade: WebSocket",
    "Sec-WebSocket-Version: 13",
    `Sec-WebSocket-Key: ${btoa("0123456789abcdef")}`,
    "Sec-WebSocket-Protocol: cinema.1",
  ];
  await connection.write(new TextEncoder().encode(`${lines.join("\r\n")}\r\n\r\n`));
  const response = new Uint8Array(1_024);
  await connection.read(response);
  assertStringIncludes(new TextDecoder().decode(response), "HTTP/1.1 101");
  unlessOpened.move();
  return connection;
}
