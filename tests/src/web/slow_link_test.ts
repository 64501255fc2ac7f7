// Pages on links that are slow, in virtual time.

import { assert, assertEquals, assertStringIncludes } from "@std/assert";
import type { Message } from "../../../mod.ts";
import { DurableActor, entity, workflow } from "../../../src/durable/mod.ts";
import type { CallError } from "../../../src/web/browser/mod.ts";
import type { GatewayLimits } from "../../../src/web/mod.ts";
import { schema } from "./kinds.ts";
import { collect, Site } from "./site.ts";
import { type Network, Wire } from "./wire.ts";

type Put = Message<number> & { type: "put"; text: string };
type Read = Message<{ version: number; text: string }> & { type: "read" };
const Boards = entity<Put | Read>("board");
const Stories = workflow<number, string>("story");

class Page {
  version = 0;
  text = "";
  changed({ text }: { text: string }): void {
    this.version++;
    this.text = text;
  }
}

class Board extends DurableActor<Put | Read, Page> {
  put({ text }: Put): number {
    this.persist({ type: "changed", text });
    return this.state.version;
  }
  read() {
    return { version: this.state.version, text: this.state.text };
  }
}

/** A site with boards, and a page on a link of 400 kbit/s with a round trip of 150 ms. */
async function open(link: Partial<Network> = {}, limits: Partial<GatewayLimits> = {}) {
  const site = new Site();
  await site.start("a", {
    limits,
    kinds: ({ expose, accept }) => ({
      board: expose(Boards, {
        allow: () => true,
        send: { put: accept(schema<{ text: string }>(() => true)), read: accept() },
        live: { read: accept() },
        follow: { state: Page, events: ["changed"] },
        presence: (user) => user.id,
        setPresence: accept(schema<string>(() => true)),
      }),
      story: expose(Stories, { allow: () => true, start: accept(schema<number>(() => true)), output: true }),
    }),
  }, (entities) => {
    entities.host(Boards, () => new Board(new Page()));
    entities.host(Stories, async (count, { step }) => {
      await step("tell", async ({ output }) => {
        const writer = output.getWriter();
        for (let n = 0; n < count; n++) await writer.write("x".repeat(10_000));
      });
      return "The end";
    });
  });
  const network = { clock: site.clock, down: 400, up: 400, latencyMs: 75, ...link };
  const page = site.page("ada", network);
  const put = (key: string, text: string) => site.run(site.entities.at(Boards, key).send({ type: "put", text }));
  const read = (key: string) => site.run(site.entities.at(Boards, key).send({ type: "read" }));
  /** How long a small call of the page takes. */
  const callMs = async () => {
    const start = site.clock.now();
    return await site.run(page.at("board", "other").send({ type: "read" }).then(() => site.clock.now() - start));
  };
  await callMs();
  return { site, network, page, put, read, callMs, [Symbol.asyncDispose]: () => site[Symbol.asyncDispose]() };
}

const numbers = (count: number) => Array.from({ length: count }, (_, n) => n);

Deno.test("a reply that downloads for longer than the heartbeat timeout arrives complete without a reconnect", async () => {
  await using it = await open({ down: 100 });
  // Some parts would end within a pair, and some begin like a part or a receipt.
  const text = "😀+-.".repeat(100_000) + "+".repeat(10_000);
  await it.put("b", text);
  const replies = collect(it.page.at("board", "b").live({ type: "read" }));
  await it.site.clock.advance(43_000);
  assert(replies[0]?.text === text);
  assertEquals([it.page.wires.length, it.page.retries], [1, []]);
});

Deno.test("a message that uploads for longer than the heartbeat timeout arrives complete, as do later calls", async () => {
  await using it = await open({ up: 100 }, { frameBytes: 1_000_000 });
  const text = "😀+-.".repeat(100_000) + "+".repeat(10_000);
  const call = it.page.at("board", "b").send({ type: "put", text }, { timeout: 60_000 });
  const behind = numbers(9).map((n) => it.page.at("board", `${n}`).send({ type: "read" }, { timeout: 60_000 }));
  await it.site.run(Promise.all([call, ...behind]));
  assert((await it.read("b")).text === text);
  assertEquals([it.page.wires.length, it.page.retries], [1, []]);
});

Deno.test("a socket survives a link that turns slow, and calls interleave with the chunks of a large live reply", async () => {
  await using it = await open({ down: 100_000, latencyMs: 5 });
  await it.put("b", "x".repeat(250_000));
  const replies = collect(it.page.at("board", "b").live({ type: "read" }));
  await it.site.clock.advance(3_000);
  Object.assign(it.network, { down: 48, latencyMs: 300 });
  await it.put("b", "y".repeat(250_000));
  for (const _ of numbers(4)) {
    await it.site.clock.advance(1_000);
    const callMs = await it.callMs();
    assert(callMs < 6_000, `${callMs}`);
  }
  assertEquals(replies.length, 1);
  await it.site.clock.advance(30_000);
  assert(replies[1]?.text === "y".repeat(250_000));
  assertEquals([it.page.wires.length, it.page.retries], [1, []]);
});

Deno.test("a large reply and the end of a stream do not corrupt the chunks of another large frame", async () => {
  await using it = await open();
  await it.put("a", "a".repeat(100_000));
  await it.put("b", "b".repeat(100_000));
  const replies = collect(it.page.at("board", "a").live({ type: "read" }));
  await it.site.clock.advance(300);
  const reply = await it.site.run(it.page.at("board", "b").send({ type: "read" })) as { text: string };
  assert(reply.text === "b".repeat(100_000) && replies[0].text === "a".repeat(100_000));
  await it.site.run(it.page.at("story", "s").start(5 as never));
  const output = collect(it.page.at("story", "s").output());
  await it.site.clock.advance(5_000);
  assertEquals([output.at(-1).result, JSON.stringify(output).split("x".repeat(10_000)).length], ["The end", 6]);
});

for (const way of ["down", "up"] as const) {
  Deno.test(`a large frame that starts on the ${way}link just before a ping does not cause a reconnect`, async () => {
    await using it = await open({ [way]: 16 });
    const [board, text] = [it.page.at("board", "b"), "x".repeat(20_000)];
    if (way === "down") collect(board.live({ type: "read" }));
    await it.site.clock.advance(4_700);
    await (way === "down" ? it.put("b", text) : it.site.run(board.send({ type: "put", text })));
    await it.site.clock.advance(12_000);
    assertEquals([it.page.wires.length, it.page.retries], [1, []]);
  });
}

Deno.test("frames that queue up behind a large one do not trip the rate limit", async () => {
  await using it = await open({ up: 100 }, { framesPerSecond: 10 });
  const call = it.page.at("board", "b").send({ type: "put", text: "x".repeat(55_000) });
  const behind = numbers(40).map((n) => it.page.at("board", `${n}`).send({ type: "read" }));
  await it.site.run(Promise.all([call, ...behind]));
  assertEquals([it.page.wires.length, it.page.retries], [1, []]);
});

Deno.test("calls that a slow uplink has no room for wait in the page, and time out as not delivered", async () => {
  await using it = await open({ up: 100 });
  const [text, options] = ["x".repeat(8_000), { timeout: 10_000 }];
  const calls = numbers(50).map((n) => it.page.at("board", `${n}`).send({ type: "put", text }, options));
  const errors: (CallError | undefined)[] = await it.site.run(
    Promise.all(calls.map((call) => call.then(() => undefined, (error) => error))),
  );
  await it.site.clock.advance(40_000);
  const unsent = numbers(50).filter((n) => errors[n]?.outcome === "not-delivered");
  assert(unsent.length >= 25, `${unsent.length}`);
  for (const n of unsent) assertEquals((await it.read(`${n}`)).version, 0);
  assertStringIncludes(errors[49]!.message, "more to send than the connection can carry");
  assertEquals(it.page.retries, []);
});

for (const [length, down] of [[100_000, 1_600], [2_000, 40]] as const) {
  Deno.test(`live() with ${length} characters at ${down} kbit/s lags by at most two replies, and so does a call`, async () => {
    await using it = await open({ down });
    const mostMs = 2 * 8 * (length + 100) / down + 400;
    const changedAt = [it.site.clock.now()];
    let behindMs = 0;
    const write = ({ version }: { version: number }) => {
      behindMs = Math.max(behindMs, it.site.clock.now() - changedAt[version]!);
    };
    it.page.at("board", "b").live({ type: "read" }).pipeTo(new WritableStream({ write: write as never }));
    for (const _ of numbers(40)) {
      changedAt.push(it.site.clock.now());
      await it.put("b", "x".repeat(length));
      await it.site.clock.advance(100);
    }
    const callMs = await it.callMs();
    assert(behindMs > 0 && behindMs < mostMs && callMs < mostMs, `${behindMs} and ${callMs} ms, of ${mostMs}`);
  });
}

Deno.test("streams share a slow link, and a call overtakes their unsent data", async () => {
  await using it = await open();
  const { site, page } = it;
  for (const n of numbers(100)) await it.put("log", `${n}`.padEnd(5_000));
  await site.run(page.at("story", "s").start(5 as never));
  const events = collect(page.at("board", "log").follow());
  const output = collect(page.at("story", "s").output());
  const lists = collect(page.at("board", "log").presence());
  const replies = collect(page.at("board", "b").live({ type: "read" }));
  const other = site.page("bob").at("board", "log");
  collect(other.presence());
  for (const n of numbers(20)) {
    await it.put("b", "x".repeat(10_000));
    await site.run(other.setPresence(`at ${n}` as never));
    await site.clock.advance(250);
  }
  const callMs = await it.callMs();
  assert(callMs < 1_500, `${callMs}`);
  assert(events.length > 10 && events.length < 100 && replies.length > 3, `${events.length}, ${replies.length}`);
  assertEquals(output.at(-1).result, "The end");
  await site.clock.advance(2_000);
  assertEquals([replies.at(-1).version, lists.at(-1).values.toSorted()], [20, ["ada", "at 19"]]);
  await site.clock.advance(8_000);
  assertEquals(events.map(({ event }) => Number(event.text)), numbers(100));
  assertEquals(page.retries, []);
});

Deno.test("flow control uses the full bandwidth of a fast link with high latency", async () => {
  await using it = await open({ down: 16_000, latencyMs: 150 });
  for (const _ of numbers(100)) await it.put("log", "x".repeat(50_000));
  const events = collect(it.page.at("board", "log").follow());
  // The bytes alone take 2.5 s. At the smallest window they would take 30 s.
  await it.site.clock.advance(5_000);
  assertEquals(events.length, 100);
});

for (const way of ["down", "up"] as const) {
  Deno.test(`both sides close a socket whose ${way}link dies, even during a large frame`, async () => {
    await using it = await open({}, { sockets: 2 });
    await it.put("b", "x".repeat(100_000));
    const replies = collect(it.page.at("board", "b").live({ type: "read" }));
    const raw = new Wire(it.site.api, {}, it.network);
    await raw.status;
    raw.write({ op: "hello", token: "bob" });
    await it.site.clock.advance(500);
    it.network[way] = 0;
    await it.site.clock.advance(9_500);
    assertEquals(it.page.retries, ["The gateway has given no answer"]);
    await it.site.clock.advance(21_000);
    assertEquals(raw.code, 4408);
    it.network[way] = 400;
    await it.put("b", "back");
    await it.site.clock.advance(15_000);
    assertEquals(replies.at(-1).text, "back");
  });
}

Deno.test("calls to one key are sent one at a time, and those that time out in the queue say so", async () => {
  await using it = await open();
  const calls = [];
  for (const n of numbers(30)) {
    const call = it.page.at("board", "b").send({ type: "put", text: `${n}` }, { timeout: 1_150 });
    calls.push(call.then(() => "done", ({ outcome, message }) => `${outcome}: ${message}`));
    // Each deadline is a little after the one before it.
    await it.site.clock.advance(1);
  }
  const timedOut = "The call has timed out after 1150 ms.";
  assertEquals(await it.site.run(Promise.all(calls)), [
    ...Array(7).fill("done"),
    `unknown: ${timedOut} The gateway has given no answer`,
    ...Array(22).fill(`not-delivered: ${timedOut} Calls to one key go one at a time; send many items in one message`),
  ]);
  assertEquals(await it.site.run(it.page.at("board", "b").send({ type: "read" })), { version: 8, text: "7" });
});

Deno.test("a call is not sent just before its timeout, so an overlong queue still makes progress", async () => {
  await using it = await open();
  const calls = [];
  for (const n of numbers(400)) {
    const call = it.page.at("board", "b").send({ type: "put", text: `${n}` }, { timeout: 20_000 });
    calls.push(call.then(() => "done", ({ outcome }) => outcome));
    await it.site.clock.advance(10);
  }
  const { done = [], unknown = [] } = Object.groupBy(await it.site.run(Promise.all(calls)), (outcome) => outcome);
  assert(done.length > 145, `${done.length}`);
  assertEquals([unknown.length, (await it.read("b")).version], [0, done.length]);
});

Deno.test("a client that confirms nothing cannot make the gateway queue frames without end", async () => {
  await using it = await open();
  await it.put("b", "x".repeat(100_000));
  const wire = new Wire(it.site.api);
  await wire.status;
  wire.write({ op: "hello", token: "bob" });
  await it.site.clock.settle();
  wire.write({ op: "live", n: 0, kind: "board", key: "b", value: { type: "read" } });
  await it.site.clock.advance(100);
  // Each is refused, and its error waits behind the live reply.
  for (let n = 1; n < 20_000 && wire.code === undefined; n++) {
    wire.write({ op: "follow", n, kind: "none", key: "b" });
    if (n % 50 === 0) await it.site.clock.advance(500);
  }
  assertEquals(wire.code, 4429);
});

Deno.test("invalid chunks and acknowledgements close the socket", async () => {
  await using it = await open();
  const codes = [];
  for (const messages of [["-"], Array(10).fill("+"), Array(2).fill("+".padEnd(40_000)), ["+".padEnd(65_537), "}"]]) {
    const wire = new Wire(it.site.api);
    await wire.status;
    wire.write({ op: "hello", token: "bob" });
    await it.site.clock.settle();
    for (const message of messages) wire.send(message);
    await it.site.clock.settle();
    codes.push(wire.code);
  }
  assertEquals(codes, [4400, 4413, 4413, 4413]);
});

Deno.test("an unread server-sent event stream buffers only one result of a live query", async () => {
  await using it = await open();
  const { body } = await it.site.http("GET", `board/b?live=${encodeURIComponent('{"type":"read"}')}`);
  const reader = body!.getReader();
  await reader.read();
  for (const n of numbers(10)) await it.put("b", `${n}`), await it.site.clock.advance(100);
  await reader.read();
  assertStringIncludes(new TextDecoder().decode((await reader.read()).value), '"version":10');
  await reader.cancel();
});
