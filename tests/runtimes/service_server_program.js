// Clients that leave the server of `examples/service` on Node.js. The process ends only if the server notices each.

import { once } from "node:events";
import { connect } from "node:net";
import { setTimeout as delay } from "node:timers/promises";
import { serve } from "./examples/service/node_server.ts";

const polling = Promise.withResolvers();

async function handle({ body, signal }) {
  if (body !== null) {
    await body.getReader().read();
    return new Response(null, { status: 413 });
  }
  polling.resolve();
  await once(signal, "abort");
  console.log("aborted");
  return new Response();
}

const server = serve({ hostname: "127.0.0.1", port: 0, onListen() {} }, handle);
await once(server, "listening");

/** Sends a request without a host, and leaves after `wait`. Resolves once the server has closed its side. */
async function visit(request, wait) {
  const client = connect(server.address().port, "127.0.0.1");
  const [socket] = await once(server, "connection");
  client.write(request);
  await wait(client);
  client.end();
  await once(socket, "close");
}

await visit(`PUT / HTTP/1.1\r\nContent-Length: 1000000\r\n\r\n${"x".repeat(1e6)}`, (client) => once(client, "data"));
await visit("GET / HTTP/1.1\r\n\r\n", async () => {
  await polling.promise;
  for (let n = 0; n < 2; n++) await delay(1).then(() => globalThis.gc());
});
server.close();
