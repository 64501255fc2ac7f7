// The gateway against clients that are not ours: plain HTTP, wrong frames, and each limit just beyond it.

import { assertEquals, assertLess, assertMatch, assertStringIncludes, assertThrows } from "@std/assert";
import { gateway } from "../../../src/web/mod.ts";
import { Answers, listKinds, Log, Rooms, SECRET, Tallies } from "./kinds.ts";
import { collect, ORIGIN, Site, textsOf } from "./site.ts";
import { Wire } from "./wire.ts";

const say = (text: string) => ({ type: "say", text });
const send = (n: number, value: unknown, more = {}) => ({ op: "send", n, kind: "room", key: "r", value, ...more });
const follow = (n: number, more = {}) => ({ op: "follow", n, kind: "room", key: "r", credit: 256, ...more });
const times = <T>(count: number, make: (n: number) => T) => Array.from({ length: count }, (_, n) => make(n));
const nested = (depth: number) => "[".repeat(depth) + "]".repeat(depth);
const textOf = (response: Response) => collect(response.body!.pipeThrough(new TextDecoderStream()));

Deno.test("the gateway refuses anything that is not exposed and allowed, and keeps the socket open", async () => {
  await using site = await Site.open();
  const wire = await site.socket("ada");
  const names = ["__proto__", "constructor", "toString", "persist", "whisper", "erase"];
  const refused = [
    ...names.map((type) => send(0, { type })),
    ...names.map((kind) => send(0, say("a"), { kind })),
    ...[null, [], "say", {}, { type: ["say"] }].map((value) => send(0, value)),
    ...["@bob", "\0", "\ud800", "k".repeat(1_001)].flatMap((key) => [send(0, say("a"), { key }), follow(0, { key })]),
    ...["", "7 bob", "i".repeat(129)].map((id) => send(0, say("a"), { id })),
    ...[{ after: "x" }, { after: 7 }, { after: "1.1\n" }, { last: -1 }, { last: 1.5 }].map((more) => follow(0, more)),
    ...["start", "cancel", "ask", "output"].map((op) => send(0, "a", { op })),
    ...["start", "cancel", "ask", "send", "output", "follow", "live", "presence", "setPresence"]
      .map((op) => send(0, say("a"), { op, kind: "closed" })),
    ...["live", "presence", "setPresence"].map((op) => send(0, say("a"), { op, key: "@bob" })),
    ...["start", "cancel", "output"].map((op) => send(0, "a", { op, kind: "answer", key: "@bob" })),
  ].map((frame, n) => JSON.stringify({ ...frame, n }));
  for (const [n, more] of [nested(64), nested(30_000), "1e999", '[{"__proto__":{"isAdmin":true}}]'].entries()) {
    refused.push(JSON.stringify(send(100 + n, { ...say("a"), more: 0 })).replace('"more":0', `"more":${more}`));
  }
  for (const text of refused) wire.send(text);
  await site.clock.advance(1_000);
  assertEquals(wire.frames.map(({ error }) => error?.outcome), refused.map(() => "refused" as const));
  wire.write(send(0, { ...say("a"), more: JSON.parse(nested(63)) }));
  await site.clock.advance(100);
  assertEquals([wire.frames.at(-1), site.reports], [{ n: 0, reply: 1 }, []]);
});

Deno.test("another user's idempotency key gives neither their reply nor a conflict", async () => {
  await using site = await Site.open();
  const replies = [];
  for (const [user, text] of [["ada", "a"], ["bob", "a"], ["cy", "b"], ["ada", "a"], ["ada", "b"]] as const) {
    const headers = { "authorization": `Bearer ${user}`, "idempotency-key": "7" };
    const response = await site.http("POST", "room/r", JSON.stringify(say(text)), headers);
    replies.push((await response.json()).reply ?? response.status);
  }
  assertEquals(replies, [1, 2, 3, 1, 409]);
});

Deno.test("another user's cursor gives no access to that user's actor or events", async () => {
  await using site = await Site.open();
  const [own, others] = [site.page("ada").at("room", "@ada"), site.page("bob").at("room", "@bob")];
  await site.run(others.send(say(SECRET)));
  await site.clock.advance(5);
  await site.run(own.send(say("mine")));
  const bobs = collect(others.follow());
  await site.clock.advance(100);
  const after = bobs[0].cursor;
  const [here, there] = [
    collect(own.follow({ after })),
    collect(site.page("ada").at("room", "@bob").follow({ after })),
  ];
  await site.clock.advance(100);
  assertEquals([textsOf(here), there.map(({ outcome }) => outcome)], [["reset", "mine"], ["refused"]]);
});

Deno.test("a socket that violates the protocol or a limit is closed without affecting other sockets", async () => {
  await using site = await Site.open();
  const other = await site.socket("bob");
  const padded = (bytes: number, fill = "x") => `{"op":"ping","x":"${fill.repeat(bytes - 20)}"}`;
  const cases: [frames: unknown[], code: number | undefined][] = [
    ...["", "{", "null", "[]", "7", nested(30_000), '{"op":"__proto__"}', new Uint8Array(1), '{"op":"hello"}']
      .map((frame): [unknown[], number] => [[frame], 4400]),
    [[JSON.stringify(send(0.5, say("a")))], 4400],
    [[JSON.stringify(follow(1, { credit: -1 }))], 4400],
    [times(2, () => JSON.stringify(follow(1))), 4400],
    [[padded(65_536)], undefined],
    [[padded(65_537)], 4413],
    [[padded(33_000, "é")], 4413],
    [times(100, () => '{"op":"ping"}'), undefined],
    [times(101, () => '{"op":"ping"}'), 4429],
  ];
  for (const [frames, code] of cases) {
    const wire = await site.socket("ada");
    for (const frame of frames) wire.send(frame);
    await site.clock.settle();
    assertEquals(wire.code, code, `${frames[0]}`.slice(0, 50));
  }
  const [early, mute] = [new Wire(site.api), new Wire(site.api)];
  await early.status;
  early.write(send(1, say("a")));
  await site.clock.advance(4_999);
  assertEquals([early.code, mute.code], [4400, undefined]);
  await site.clock.advance(1);
  other.write(send(1, say("a")));
  await site.clock.advance(100);
  assertEquals([mute.code, other.frames], [4408, [{ n: 1, reply: 1 }]]);
  await site.clock.advance(30_000);
  assertEquals([other.frames.at(-1), other.code], [{ ping: true }, 4408]);
});

Deno.test("the 65th open call and the 129th subscription are refused, and open calls count toward the socket limit", async () => {
  const { promise: allowed, resolve: allow } = Promise.withResolvers<boolean>();
  await using site = await Site.open({
    limits: { sockets: 2, framesPerSecond: 1_000 },
    kinds: ({ expose, accept }) => ({
      room: expose(Rooms, { allow: () => allowed, send: { count: accept() }, follow: { state: Log, events: [] } }),
    }),
  });
  const [caller, reader] = [await site.socket("ada"), await site.socket("bob")];
  caller.write(...times(65, (n) => send(n, { type: "count" })));
  reader.write(...times(129, (n) => follow(n)));
  await site.clock.settle();
  assertEquals([...caller.frames, ...reader.frames].map(({ n, error }) => [n, error?.outcome]), [
    [64, "refused"],
    [128, "refused"],
  ]);
  caller.close();
  assertEquals([await new Wire(site.api).status, (await site.http("GET", "room/r")).status], [503, 503]);
  allow(true);
  await site.clock.advance(100);
  assertEquals(await new Wire(site.api).status, 101);
});

Deno.test("a client that grants credit and sends, but never reads, costs a bounded amount", async () => {
  await using site = await Site.open({ limits: { framesPerSecond: 10_000 } });
  const wire = await site.socket("ada");
  wire.stall();
  wire.write(follow(0, { credit: Number.MAX_SAFE_INTEGER }));
  const room = site.entities.at(Rooms, "r");
  for (let n = 0; n < 20; n++) await site.run(room.send({ type: "say", user: "", text: "x".repeat(100_000) }));
  wire.write(...times(1_000, (n) => send(n + 1, { type: "count" })));
  await site.clock.advance(100);
  assertLess(wire.unsent, 1_300_000);
  assertEquals(wire.code, undefined);
  wire.write({ op: "ping" });
  await site.clock.settle();
  assertEquals(wire.code, 4429);
});

Deno.test("a foreign origin is refused before anything else, and a listed one gets CORS headers", async () => {
  let tokens = 0;
  await using site = await Site.open({ authenticate: () => ({ id: `${tokens++}` }) });
  for (const origin of ["https://evil.example", `${ORIGIN}.evil.example`, "http://chat.example", "null", ""]) {
    const response = await site.http("POST", "room/r", '{"type":"count"}', { origin });
    assertEquals([response.status, response.headers.get("access-control-allow-origin")], [403, null]);
    assertEquals(await new Wire(site.api, { origin }).status, 403);
  }
  assertEquals(await new Wire(site.api, { "sec-websocket-protocol": "cinema.2" }).status, 400);
  const { status, headers } = await site.http("OPTIONS", "room/r", undefined, { origin: ORIGIN });
  assertEquals([status, headers.get("access-control-allow-origin"), tokens], [204, ORIGIN, 0]);
  assertStringIncludes(headers.get("access-control-allow-headers")!, "idempotency-key");
});

Deno.test("the preflight allows any header for a listed origin, and none for another", async () => {
  await using site = await Site.open();
  const preflight = (origin: string) =>
    site.http("OPTIONS", "room/r", undefined, { origin, "access-control-request-headers": "baggage,sentry-trace" });
  const { headers } = await preflight(ORIGIN);
  assertStringIncludes(headers.get("access-control-allow-headers")!, "baggage,sentry-trace");
  assertEquals(headers.get("vary"), "access-control-request-headers, origin");
  const refused = await preflight("https://other.example");
  assertEquals([refused.status, refused.headers.get("access-control-allow-headers")], [403, null]);
});

Deno.test("over HTTP each outcome has its status, and an endless body is refused", async () => {
  await using site = await Site.open();
  const padded = (bytes: number) => '{"type":"count"}'.padEnd(bytes);
  const endless = new ReadableStream({ pull: (out) => out.enqueue(new Uint8Array(1_000).fill(32)) });
  const cases: [status: number, ...Parameters<Site["http"]>][] = [
    [200, "POST", "room/a%2Fb", padded(65_536)],
    [413, "POST", "room/r", padded(65_537)],
    [413, "POST", "room/r", endless],
    [400, "POST", "room/r", new ReadableStream()],
    [400, "POST", "room/r", "{"],
    [400, "POST", "room/r", new Uint8Array([34, 255, 34])],
    [400, "POST", "room/%ff", padded(0)],
    [400, "GET", "room/r?last=ten"],
    [401, "POST", "room/r", padded(0), { authorization: "Bearer wrong" }],
    [403, "GET", "room/@bob"],
    [404, "POST", "hall/r", padded(0)],
    [404, "DELETE", "room/r"],
    [405, "PATCH", "room/r"],
    [415, "POST", "room/r", padded(0), { "content-type": "text/plain; application/json" }],
    [422, "POST", "room/r", JSON.stringify(say("reject"))],
    [500, "POST", "room/r", JSON.stringify(say("crash"))],
    [200, "PUT", "answer/a", '"why"'],
    [200, "POST", "answer/a?ask", JSON.stringify(say("a"))],
    [200, "DELETE", "answer/a"],
  ];
  for (const [status, ...request] of cases) {
    const response = await site.http(...request);
    const text = await response.text();
    assertEquals([response.status, text.includes(SECRET)], [status, false], `${request.slice(0, 2)}: ${text}`);
  }
  const output = textOf(await site.http("GET", "answer/a"));
  await site.clock.advance(1_000);
  assertMatch(output.join(""), /"chunks":\["why 1"\][^]*"result":"ada"/);
});

Deno.test("server-sent events resume from their id, keep text as text, and end with the token", async () => {
  await using site = await Site.open({ authenticate: () => ({ id: "ada", expiresAt: new Date(20_000) }) });
  const [all, live] = [await site.http("GET", "room/r"), await site.http("GET", 'room/r?live={"type":"count"}')];
  const [chunks, counts] = [textOf(all), textOf(live)];
  await site.clock.advance(100);
  for (const text of ["one", "two\n\nid: 9.9\ndata: 1"]) await site.http("POST", "room/r", JSON.stringify(say(text)));
  await site.clock.advance(100);
  const events = [...chunks.join("").matchAll(/^id: (.*)\ndata: (.*)\n\n/gm)];
  assertEquals(events.map(([, , data]) => JSON.parse(data!).event.text), ["one", "two\n\nid: 9.9\ndata: 1"]);
  assertMatch(counts.join(""), /^:\n\ndata: 0\n\n[^]*data: 2\n\n$/);
  const resumed = await site.http("GET", "room/r?last=9", undefined, { "last-event-id": events[0]![1]! });
  assertEquals(await site.run(resumed.text()), `:\n\n${events[1]![0]}:\n\n`);
  assertEquals((await site.http("GET", "room/r")).status, 401);
});

Deno.test("a finished server-sent event stream counts toward the socket limit until it is read", async () => {
  await using site = await Site.open({ limits: { sockets: 1 } });
  await site.http("PUT", "answer/a", '"reject"');
  const unread = await site.http("GET", "answer/a");
  await site.clock.advance(1_000);
  assertEquals(await new Wire(site.api).status, 503);
  assertStringIncludes(await unread.text(), '"ended"');
  assertEquals(await new Wire(site.api).status, 101);
});

Deno.test("close answers the open calls, and disconnect also reaches a user who is just signing in", async () => {
  const slowly = <T>(value: T) => new Promise<T>((resolve) => site.clock.schedule(100, () => resolve(value)));
  await using site: Site = await Site.open({
    authenticate: (id) => slowly({ id: id! }),
    kinds: ({ expose, accept }) => ({ room: expose(Rooms, { allow: () => slowly(true), send: { count: accept() } }) }),
  });
  const [ada, bob] = [await site.socket("ada"), await site.socket("bob")];
  site.api.disconnect("ada");
  await site.clock.advance(100);
  assertEquals([ada.frames, ada.code, bob.code], [[], 4503, undefined]);
  bob.write(send(1, { type: "count" }));
  await site.clock.settle();
  const closed = site.api.close();
  bob.write(send(2, { type: "count" }));
  await site.run(closed);
  assertEquals(bob.frames.slice(1).map(({ reply, error }) => error?.outcome ?? reply), ["not-delivered", 0]);
  assertEquals([bob.code, await new Wire(site.api).status], [4503, 503]);
});

Deno.test("gateway() throws for invalid options", async () => {
  await using site = await Site.open();
  const valid = { origins: [], authenticate: () => undefined, kinds: listKinds };
  const allow = () => true;
  const listing = (kind: unknown, options: unknown) => ({
    kinds: ({ expose }: { expose: (...args: unknown[]) => unknown }) => ({ it: expose(kind, options) }),
  });
  for (
    const [options, says] of [
      [{ origins: undefined }, "without origins"],
      ...["*", "null", `${ORIGIN}/`, "chat.example", `${ORIGIN}:443`].map((it) => [{ origins: [it] }, "as an origin"]),
      [{ limits: { socket: 1 } }, '"socket": use sockets'],
      [{ limits: { calls: 0 } }, "limits.calls"],
      [{ kinds: () => ({ room: Rooms }) }, "what expose() returns"],
      [listing(Rooms, {}), "allow(user, key) is required"],
      [listing(Rooms, { allow, send: { say: true } }), '"say" must be what accept() returns'],
      [listing(Answers, { allow, retry: true }), 'has no option "retry"'],
      [listing(Tallies, { allow, follow: { state: Log, events: [] } }), 'Cannot follow "tally"'],
    ] as [object, string][]
  ) assertThrows(() => gateway(site.entities, { ...valid, ...options }), Error, says);
});
