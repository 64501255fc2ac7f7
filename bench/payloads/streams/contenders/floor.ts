// A pipe into a Deno socket, with a connection for each stream. Objects are lines of JSON, one write each.

import { hostname, type Setup } from "../../contender.ts";
import { type Feed, type Open, sourceOf } from "../feed.ts";

const encoder = new TextEncoder();

async function feedAll(listener: AsyncIterable<Deno.Conn>): Promise<void> {
  for await (const connection of listener) {
    const request = new Uint8Array(100);
    const feed: Feed = JSON.parse(new TextDecoder().decode(request.subarray(0, (await connection.read(request))!)));
    const toLines = new TransformStream({
      transform: (value, controller) => controller.enqueue(encoder.encode(`${JSON.stringify(value)}\n`)),
    });
    const bytes = feed.kind === "bytes" ? sourceOf(feed) : sourceOf(feed).pipeThrough(toLines);
    await bytes.pipeTo(connection.writable);
  }
}

async function* objectsOf(connection: Deno.Conn): AsyncGenerator<unknown> {
  let rest = "";
  for await (const text of connection.readable.pipeThrough(new TextDecoderStream())) {
    const lines = (rest + text).split("\n");
    rest = lines.pop()!;
    for (const line of lines) yield JSON.parse(line);
  }
}

export function serve({ tls }: Setup): number {
  const listener = tls ? Deno.listenTls({ hostname, port: 0, ...tls }) : Deno.listen({ hostname, port: 0 });
  feedAll(listener).catch(reportError);
  return listener.addr.port;
}

export function connect({ port, tls }: Setup): Open {
  return async (feed) => {
    const address = { hostname, port };
    const connection = await (tls ? Deno.connectTls({ ...address, caCerts: [tls.ca] }) : Deno.connect(address));
    await connection.write(encoder.encode(JSON.stringify(feed)));
    return feed.kind === "bytes" ? connection.readable : objectsOf(connection);
  };
}
