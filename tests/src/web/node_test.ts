// The adapter for `node:http` shares its server.

import { assertEquals, assertStringIncludes, assertThrows } from "@std/assert";
import { Buffer } from "node:buffer";
import { EventEmitter } from "node:events";
import { createServer, type IncomingMessage, type RequestListener, type Server } from "node:http";
import { type AddressInfo, connect, type Socket } from "node:net";
import { ActorSystem } from "../../../mod.ts";
import { Entities, MemoryStore, workflow } from "../../../src/durable/mod.ts";
import { gateway, nodeHandlers, type NodeOptions } from "../../../src/web/mod.ts";
import { connect as connectClient } from "../../../src/web/browser/mod.ts";
import { heavyTest } from "../../support/long.ts";
import { needs } from "../../support/permissions.ts";
import { schema } from "./kinds.ts";

needs("net");

const Echoes = workflow<unknown, unknown>("echo");

/** Answers a handshake as far as these tests look. */
const take = (socket: Socket, name: string) => void socket.end(`HTTP/1.1 101 ${name}\r\n\r\n`);

async function open() {
  const stack = new AsyncDisposableStack();
  const system = stack.use(new ActorSystem());
  const entities = stack.use(await Entities.open(system, { store: new MemoryStore() }));
  entities.host(Echoes, (input) => Promise.resolve(input));
  let requests = 0;
  const api = stack.use(gateway(entities, {
    origins: [],
    authenticate() {
      requests++;
      return { id: "ada" };
    },
    kinds: ({ expose, accept }) => ({ echo: expose(Echoes, { allow: () => true, start: accept(schema(() => true)) }) }),
  }));
  let count = 0;
  return {
    api,
    /** How many requests have reached the gateway. */
    requests: () => requests,
    handlers: (options?: NodeOptions, name = "gateway") =>
      nodeHandlers(api, { handleUpgrade: (_, socket) => take(socket, name) }, options),
    async listen(server: Server): Promise<number> {
      await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
      stack.defer(() => new Promise<void>((resolve) => server.close(() => resolve()).closeAllConnections()));
      return (server.address() as AddressInfo).port;
    },
    /** The input that a workflow gets for a body, or the status and the text of the refusal. */
    async start(port: number, body: BodyInit, { path = "", type = "application/json" } = {}): Promise<unknown> {
      const key = `${++count}`;
      const init = { method: "PUT", body, headers: { "content-type": type } };
      const response = await fetch(`http://127.0.0.1:${port}${path}/echo/${key}`, init);
      const text = await response.text();
      return response.ok ? await entities.at(Echoes, key).result() : `${response.status} ${text}`;
    },
    [Symbol.asyncDispose]: () => stack.disposeAsync(),
  };
}

async function bytesOf(request: IncomingMessage): Promise<Buffer> {
  return Buffer.concat(await Array.fromAsync(request));
}

/** The end of the status line with which a handshake is answered. */
async function handshake(port: number, path: string, protocol: string): Promise<string> {
  const socket = connect(port, "127.0.0.1");
  const headers = `host: localhost\r\nconnection: upgrade\r\nupgrade: websocket\r\nsec-websocket-protocol: ${protocol}`;
  socket.write(`GET ${path} HTTP/1.1\r\n${headers}\r\n\r\n`);
  return Buffer.concat(await Array.fromAsync(socket)).toString().trim().replace("\r\nconnection: close", "").slice(9);
}

const PARSERS = {
  json: (bytes: Buffer) => bytes.length === 0 ? {} : JSON.parse(`${bytes}`),
  raw: (bytes: Buffer) => bytes,
  text: (bytes: Buffer) => `${bytes}`,
};

Deno.test("behind any body parser, a workflow gets the input that was sent", async () => {
  await using site = await open();
  const { request } = site.handlers();
  const listeners: RequestListener[] = Object.values(PARSERS).flatMap((parse): RequestListener[] => [
    async (req, res) => request(Object.assign(req, { body: parse(await bytesOf(req)) }), res, () => {}),
    async (req, res) => request(req, res, parse(await bytesOf(req))),
  ]);
  // A parser for another type of content reads nothing, but may leave an empty object.
  listeners.push((req, res) => request(Object.assign(req, { body: {} }), res));
  for (const listener of listeners) {
    const port = await site.listen(createServer(listener));
    for (const input of [{ isDryRun: true, é: ["😀"] }, "text", "17", '{"a":1}', "", 17, null, false, undefined]) {
      assertEquals(await site.start(port, JSON.stringify(input) ?? ""), input);
    }
    assertEquals(await site.start(port, '"\\u00e9"'), "é");
    for (const body of ["[1e999]", '{"__proto__":1}']) assertStringIncludes(`${await site.start(port, body)}`, "400 ");
    assertStringIncludes(`${await site.start(port, `["${"x".repeat(65_536)}"]`)}`, "413 ");
    assertStringIncludes(`${await site.start(port, "{}", { type: "application/x-www-form-urlencoded" })}`, "415 ");
  }
});

Deno.test("the Node.js adapter rejects a body that middleware has consumed or made ambiguous", async () => {
  await using site = await open();
  const { request } = site.handlers();
  const drops = await site.listen(createServer((req, res) => bytesOf(req).then(() => request(req, res))));
  assertStringIncludes(`${await site.start(drops, "{}")}`, "was read already, and the gateway was not given it");
  const text = await site.listen(createServer(async (req, res) => request(req, res, `${await bytesOf(req)}`)));
  assertStringIncludes(`${await site.start(text, new Blob(["17"]).stream())}`, "unclear whether its text was parsed");
  // The client's HTTP transport sends plain text, which only a text parser reads.
  const post = (request: object) =>
    fetch(`http://127.0.0.1:${text}/?cinema-tunnel=1`, {
      method: "POST",
      body: new Blob([JSON.stringify(request)]).stream(),
    });
  const { tunnel } = await (await post({ op: "open" })).json();
  assertEquals((await post({ op: "close", tunnel })).status, 204);
});

Deno.test("the empty object that a parser leaves is not taken for a body that other middleware has read", async () => {
  await using site = await open();
  const { request } = site.handlers();
  const port = await site.listen(createServer((req, res) => {
    bytesOf(req).then(() => request(Object.assign(req, { body: {} }), res, () => {}));
  }));
  for (const body of ['{"isDryRun":true}', "1", new Blob(['{"isDryRun":true}']).stream()]) {
    assertStringIncludes(`${await site.start(port, body)}`, "an empty object, which does not match its Content-Length");
  }
  assertEquals([await site.start(port, "{}"), await site.start(port, "")], [{}, undefined]);
});

Deno.test("a response arrives complete behind middleware that wraps it and drops write callbacks", async () => {
  await using site = await open();
  const { request } = site.handlers();
  for (const hasRoom of [true, false]) {
    const port = await site.listen(createServer((req, res) => {
      const [write, end] = [res.write.bind(res), res.end.bind(res)];
      const held: Uint8Array[] = [];
      const wrapped = Object.assign(res, {
        write: (chunk: Uint8Array) => (held.push(chunk), hasRoom),
        flush: () => write(Buffer.concat(held.splice(0)), () => hasRoom || res.emit("drain")),
        end: (chunk?: Uint8Array) => end(Buffer.from(chunk ?? [])),
      });
      request(req, wrapped);
    }));
    assertEquals(await site.start(port, "1"), 1);
    assertStringIncludes(`${await site.start(port, "{")}`, '400 {"error"');
  }
});

Deno.test("the Node.js adapter leaves a response alone if middleware has already started it", async () => {
  const cancelled = Promise.withResolvers<void>();
  const api = { fetch: () => Promise.resolve(new Response(new ReadableStream({ cancel: cancelled.resolve }))) };
  const { request } = nodeHandlers(api as never, { handleUpgrade() {} });
  await using site = await open();
  const port = await site.listen(createServer((req, res) => {
    request(req, res);
    res.writeHead(503);
    cancelled.promise.then(() => res.end("Too slow"));
  }));
  assertEquals(await site.start(port, ""), "503 Too slow");
});

Deno.test("a gateway leaves foreign WebSocket upgrades to other listeners, and refuses them if there are none", async () => {
  await using site = await open();
  const other = (name: string) => (request: IncomingMessage, socket: Socket) => {
    // It takes its time, as one does that checks a token.
    if (request.headers["sec-websocket-protocol"] === name) setTimeout(take, 0, socket, name);
  };
  const { upgrade } = site.handlers();
  const shared = await site.listen(
    createServer().on("upgrade", other("before")).on("upgrade", upgrade).on("upgrade", other("after")),
  );
  assertEquals(
    await Promise.all(["before", "after", "cinema.1"].map((protocol) => handshake(shared, "/", protocol))),
    ["101 before", "101 after", "101 gateway"],
  );
  assertEquals(await handshake(await site.listen(createServer().on("upgrade", upgrade)), "/", "chat"), "400 Refused");
});

Deno.test("an upgrade to another protocol than WebSocket is refused before it has an effect", async () => {
  await using site = await open();
  const port = await site.listen(createServer().on("upgrade", site.handlers().upgrade));
  const socket = connect(port, "127.0.0.1");
  socket.write("DELETE /echo/1 HTTP/1.1\r\nhost: localhost\r\nconnection: upgrade\r\nupgrade: h2c\r\n\r\n");
  const [status] = `${Buffer.concat(await Array.fromAsync(socket))}`.split("\r\n");
  assertEquals({ status, requests: site.requests() }, { status: "HTTP/1.1 400 Refused", requests: 0 });
});

Deno.test("with the path option, a gateway handles only requests at or below that path", async () => {
  await using site = await open();
  const [api, admin] = [site.handlers({ path: "/api" }, "api"), site.handlers({ path: "/admin/" }, "admin")];
  const server = createServer((req, res) => api.request(req, res, () => admin.request(req, res)));
  const port = await site.listen(server.on("upgrade", api.upgrade));
  assertEquals(await handshake(port, "/apis", "cinema.1"), "404 Refused");
  server.on("upgrade", admin.upgrade);
  assertEquals(
    await Promise.all(["/api", "/api/?a=/", "/admin"].map((path) => handshake(port, path, "cinema.1"))),
    ["101 api", "101 api", "101 admin"],
  );
  const inputs = ["/api", "/admin", "/apis"].map((path) => site.start(port, "1", { path }));
  assertEquals(await Promise.all(inputs), [1, 1, "404 "]);

  // Express removes the path at which it has mounted a middleware.
  const mounted = createServer((req, res) => {
    api.request(Object.assign(req, { originalUrl: req.url, url: req.url!.slice("/api".length) }), res);
  });
  assertEquals(await site.start(await site.listen(mounted), "2", { path: "/api" }), 2);
  assertThrows(() => site.handlers({ path: "api" }), TypeError, 'write a path such as "/api"');
});

Deno.test("nodeHandlers sets the maxPayload of its WebSocketServer before each handshake", async () => {
  await using site = await open();
  const options = { maxPayload: 100 * 2 ** 20 };
  let seen: unknown;
  const { upgrade } = nodeHandlers(site.api, {
    options,
    handleUpgrade(_, socket) {
      seen = { ...options };
      take(socket, "gateway");
    },
  });
  const socket = new WebSocket(
    `ws://127.0.0.1:${await site.listen(createServer().on("upgrade", upgrade))}`,
    "cinema.1",
  );
  await new Promise((resolve) => socket.onclose = resolve);
  assertEquals(seen, { maxPayload: site.api.limits.frameBytes });
});

heavyTest("nodeHandlers destroys a socket whose client confirms no close, after a goodbye or an error", async () => {
  await using site = await open();
  const opened = { goodbye: Promise.withResolvers<EventEmitter>(), error: Promise.withResolvers<EventEmitter>() };
  const waiting = Object.values(opened);
  let goodbyes = 0;
  const { upgrade } = nodeHandlers(site.api, {
    handleUpgrade(_, _raw, _head, accepted) {
      const socket = Object.assign(new EventEmitter(), { bufferedAmount: 0, send() {}, close: () => goodbyes++ });
      accepted(socket);
      waiting.shift()!.resolve(socket);
    },
  });
  const port = await site.listen(createServer().on("upgrade", upgrade));
  const afterGoodbye = handshake(port, "/", "cinema.1");
  (await opened.goodbye.promise).emit("message", "malformed", true);
  const afterError = handshake(port, "/", "cinema.1");
  (await opened.error.promise).emit("error", new RangeError("Max payload size exceeded"));
  await Promise.all([afterGoodbye, afterError]);
  assertEquals(goodbyes, 1);
});

heavyTest("nodeHandlers destroys a socket whose client says goodbye, but keeps its connection open", async () => {
  await using site = await open();
  const closed = Promise.withResolvers<void>();
  let goodbyes = 0;
  const { upgrade } = nodeHandlers(site.api, {
    handleUpgrade(_, raw: Socket, _head, accepted) {
      accepted(Object.assign(new EventEmitter(), { bufferedAmount: 0, send() {}, close: () => goodbyes++ }));
      raw.on("close", () => closed.resolve()).end();
    },
  });
  const port = await site.listen(createServer().on("upgrade", upgrade));
  const client = connect({ port, host: "127.0.0.1", allowHalfOpen: true });
  const headers = "host: localhost\r\nconnection: upgrade\r\nupgrade: websocket\r\nsec-websocket-protocol: cinema.1";
  client.write(`GET / HTTP/1.1\r\n${headers}\r\n\r\n`);
  await closed.promise;
  client.destroy();
  assertEquals(goodbyes, 0, "the deadline for a hello has ended it instead");
});

Deno.test("on Deno.serve, a gateway refuses a WebSocket, and the default client connects without a retry", async () => {
  await using site = await open();
  await using server = Deno.serve({ hostname: "127.0.0.1", port: 0, onListen() {} }, site.api.fetch);
  await using _streams = site.api;
  const headers = { "upgrade": "websocket", "sec-websocket-protocol": "cinema.1" };
  const refused = await site.api.fetch(new Request("http://localhost/", { headers }));
  assertEquals(refused.status, 400);
  assertStringIncludes(await refused.text(), "nodeHandlers()");

  const retries: Error[] = [];
  const url = `http://127.0.0.1:${server.addr.port}`;
  const client = connectClient<typeof site.api>(url, "ada", { onRetry: (error) => retries.push(error) });
  const isStarted = await client.at("echo", "1").start("hello").finally(client.close);
  assertEquals({ isStarted, retries }, { isStarted: true, retries: [] });
});
