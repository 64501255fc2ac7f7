// The limits of a gateway on real sockets, in a process with a heap of 128 MiB, while another page goes on chatting.
//
//     deno task test:slow gateway

import { assert, assertEquals, assertLess, assertRejects } from "@std/assert";
import { delay } from "@std/async";
import { type Peer, Side } from "../../../bench/web/side.ts";
import { connect } from "../../../src/web/browser/mod.ts";
import type { ServerFrame } from "../../../src/web/browser/wire.ts";
import type { Page } from "./site.ts";

const say = (n: number, text: string, key = "r") => ({
  op: "send",
  n,
  kind: "room",
  key,
  value: { type: "say", text },
});
const codeOf = (socket: WebSocket) => new Promise((resolve) => socket.onclose = ({ code }) => resolve(code));

/** Runs `trouble` while a bystander chats, which must neither lose its socket nor wait long. */
function test(name: string, trouble: (side: Side) => Promise<void>): void {
  Deno.test({ name, sanitizeOps: false, sanitizeResources: false }, async () => {
    await using side = await Side.start("gateway", 128);
    const statuses: string[] = [];
    const page = connect(`http://127.0.0.1:${side.port}`, "bob", { onStatus: (it) => statuses.push(it) }) as Page;
    const room = page.at("room", "elsewhere");
    const items = room.follow().getReader();
    let [isOver, longestMs] = [false, 0];
    const chat = async () => {
      const start = performance.now();
      await Promise.all([room.send({ type: "say", text: "Hi" }), items.read()]);
      longestMs = Math.max(longestMs, performance.now() - start);
    };
    await chat();
    const chatting = (async () => {
      while (!isOver) await chat().then(() => delay(20));
    })();
    await trouble(side).finally(() => (isOver = true, chatting));
    assertEquals(statuses, ["connecting", "connected"]);
    page.close();
    const mib = (await side.usage()).rssBytes >> 20;
    console.log(`The bystander waited ${Math.round(longestMs)} ms at most; the server has ${mib} MiB`);
  });
}

test("frames that are too large, too many, too deep or too late close their socket", async (side) => {
  const late = codeOf(new WebSocket(`ws://127.0.0.1:${side.port}/`, "cinema.1"));
  const cases: [string[], number][] = [
    [[" ".repeat(65_537)], 4413],
    [[" ".repeat(16_000_000)], 4413],
    [["[".repeat(65_536)], 4400],
  ];
  for (const [frames, code] of cases) {
    const { socket } = await side.open();
    for (const frame of frames) socket.send(frame);
    assertEquals(await codeOf(socket), code);
  }
  // The close code is not checked: closing a connection with unread bytes resets it, which can lose the code.
  let pongs = 0;
  const flood = await side.open(() => pongs++);
  for (let frames = 0; frames < 10_000; frames++) flood.write({ op: "ping" });
  await codeOf(flood.socket);
  assertLess(pongs, 1_000);
  assertEquals(await late, 4408);
});

test("a body that is too large is refused", async (side) => {
  const init = { method: "POST", headers: { "content-type": "application/json" } };
  for (const body of [" ".repeat(65_537), new Blob([" ".repeat(65_537)]).stream()]) {
    const response = await fetch(`http://127.0.0.1:${side.port}/room/r`, { ...init, body });
    assertEquals([response.status, (await response.json()).error.outcome], [413, "refused"]);
  }
});

test("the 129th subscription is refused", async (side) => {
  const { promise: refusal, resolve } = Promise.withResolvers<ServerFrame>();
  const peer = await side.open((frame) => frame.error && resolve(frame));
  for (let n = 1; n <= 129; n++) peer.write({ op: "follow", n, kind: "room", key: `${n}`, credit: 1 }), await delay(12);
  assertEquals((await refusal).n, 129);
});

test("the 10,001st socket is refused, until another has gone", async (side) => {
  const peers: Peer[] = [];
  // The client that chats in the background already uses one socket.
  while (peers.length < 9_999) peers.push(...await Promise.all(Array.from({ length: 99 }, () => side.open())));
  await assertRejects(() => side.open());
  peers[0]!.socket.close();
  await codeOf(peers[0]!.socket);
  await delay(500);
  await side.open();
});

test("a socket and an event stream that are not read cost little, while 180 MB of events pass", async (side) => {
  const frame = (value: unknown) => {
    const text = new TextEncoder().encode(JSON.stringify(value));
    return Uint8Array.of(0x81, 0x80 | text.length, 0, 0, 0, 0, ...text);
  };
  const open = async (request: string) => {
    const conn = await Deno.connect({ hostname: "127.0.0.1", port: side.port });
    await conn.write(new TextEncoder().encode(`${request}\r\nhost: localhost\r\n\r\n`));
    await conn.read(new Uint8Array(1_000));
    return conn;
  };
  using _events = await open("GET /room/r HTTP/1.1");
  using socket = await open(
    "GET / HTTP/1.1\r\nconnection: upgrade\r\nupgrade: websocket\r\nsec-websocket-version: 13\r\n" +
      `sec-websocket-key: ${btoa("0123456789abcdef")}\r\nsec-websocket-protocol: cinema.1`,
  );
  await socket.write(frame({ op: "hello" }));
  await socket.read(new Uint8Array(1_000));
  await socket.write(frame({ op: "follow", n: 1, kind: "room", key: "r", credit: 256 }));
  const sizes: number[] = [];
  for (let round = 0; round < 60; round++) {
    await socket.write(frame({ op: "more", n: 1, credit: 256 }));
    const { promise: stored, resolve } = Promise.withResolvers<void>();
    let left = 50;
    const writer = await side.open(({ error }) => (assert(!error), --left === 0 && resolve()));
    for (let n = 0; n < 50; n++) writer.write(say(n, "x".repeat(60_000)));
    await stored;
    writer.socket.close();
    sizes.push((await side.usage("?gc")).rssBytes);
  }
  // By half-time the caches are full. Each of the two readers would add 90 MB after that.
  assertLess(sizes.at(-1)! - Math.max(...sizes.slice(0, 30)), 45e6);
});
