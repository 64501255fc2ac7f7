// Calls by key between the two sessions of a connection: their batches, their receipts, and the window of each key.

import { assert, assertEquals, assertLessOrEqual, assertThrows } from "@std/assert";
import { BATCH_BYTES_MAX } from "../../../remote/wire/batch.ts";
import type { KeyWindow } from "../../../remote/wire/key_windows.ts";
import type { Inbound } from "../../../remote/wire/server_session.ts";
import { WireError } from "../../../remote/wire/wire_error.ts";
import "../../support/dirty_buffers.ts";
import { test } from "../../support/pure.ts";
import { Seeded } from "../../support/seeded.ts";
import { ClientStage, ServerStage } from "../../support/sessions.ts";

class Connection {
  readonly client: ClientStage;
  readonly server: ServerStage;
  readonly #windows: Map<string, KeyWindow> = new Map();

  constructor(limits: { asksMax?: number; frameBytesMax?: number } = {}) {
    this.client = new ClientStage({ asksMax: 10_000, sendBytesMax: Infinity, ...limits });
    this.server = new ServerStage({ asksMax: 10_000, ...limits });
  }

  windowOf(key: string): KeyWindow {
    if (!this.#windows.has(key)) this.#windows.set(key, this.client.session.newKeyWindow({ name: "service", key }));
    return this.#windows.get(key)!;
  }

  dropWindows(): void {
    this.#windows.clear();
  }

  /** Sends up to `count` calls, and returns for how many there was room. */
  call(key: string, count: number, { text = "", isTell = false, deadlineMs = 0 } = {}): number {
    const { session } = this.client;
    const window = this.windowOf(key);
    let sent = 0;
    for (; sent < count && window.hasRoom && session.canCall(); sent++) {
      session.call(window, { service: "service", key, text, isTell, traceparent: "" }, deadlineMs, key);
    }
    return sent;
  }

  /** Lets the server read, and returns the calls that it has got. */
  read(): Inbound[] {
    this.server.receive(...this.client.flush());
    return this.server.inbound.splice(0);
  }

  accept(calls: readonly Inbound[]): void {
    for (const call of calls) this.server.session.acknowledge(call);
  }

  /** Lets the server send its delayed receipt, and the client read all frames. */
  report(): void {
    this.server.session.grantAll();
    this.client.receive(...this.server.flush());
  }
}

test("the calls of one write share a frame, and keep their own keys, texts and deadlines", () => {
  const link = new Connection();
  const sent = [
    { key: "a", text: '{"n":1}', deadlineMs: 700 },
    { key: 'Ada "🛒"\n', text: "\uFEFFä🛒\n", deadlineMs: 0 },
    { key: "a", text: "", deadlineMs: 2 ** 32 - 1 },
  ];
  for (const { key, ...call } of sent) link.call(key, 1, call);
  const frames = link.client.flush();
  link.server.receive(...frames);
  const got = link.server.inbound.map(({ envelope: { key, text, deadlineMs } }) => ({ key, text, deadlineMs }));
  assertEquals({ frames: frames.length, got }, { frames: 1, got: sent });
});

test("the replies that are ready share a frame, and a later one takes the next", () => {
  const link = new Connection();
  for (const key of ["a", "b", "c"]) link.call(key, 1);
  const [a, b, c] = link.read();
  for (const call of [c!, a!]) link.server.session.replyInBatch(call, "early");
  const frames = link.server.flush();
  link.client.receive(...frames);
  assertEquals({ frames: frames.length, log: link.client.take() }, { frames: 1, log: ["c = early", "a = early"] });
  link.server.session.replyInBatch(b!, "late");
  link.report();
  assertEquals(link.client.take(), ["b = late"]);
});

test("a batch ends before any other frame, so that a cancel follows its call", () => {
  const link = new Connection();
  link.call("a", 2);
  link.client.session.abandon(2, true);
  link.call("a", 1);
  assertEquals(link.client.flush().map(({ control }) => control), ["batch", "cancel", "batch"]);
});

for (const frameBytesMax of [4_096, 16_777_216]) {
  test(`a batch stays below 64 KiB, and below a peer's frameBytesMax of ${frameBytesMax}`, () => {
    const link = new Connection({ frameBytesMax });
    for (let key = 0; key < 300; key++) link.call(`${"\u0001".repeat(50)}${key}`, 1, { text: "€".repeat(500) });
    const frames = link.client.flush();
    for (const { payload } of frames) assertLessOrEqual(payload.length + 64, Math.min(frameBytesMax, BATCH_BYTES_MAX));
    link.server.receive(...frames);
    assertEquals(link.server.inbound.length, 300);
  });
}

test("a damaged batch is refused", () => {
  const many = `[${Array.from({ length: 129 }, (_, n) => `${n + 1},0,"a",0,0,""`)}]\n`;
  const texts = [
    ...["", "{}\n", '[1,0,"a",0,0,""]', '[0,0,"a",0,0,""]\n', '[1,2,"a",0,0,""]\nx', '[1,0,"a",0,0,""]\nx'],
    ...['[1,0,7,0,0,""]\n', '[1,0,"a",-1,0,""]\n', '[1,0,"a"]\n', `[1,0,"${"k".repeat(5_000)}",0,0,""]\n`, many],
    ...['[1,0,"a",0,0,"",1,0,"a",0,0,""]\n', `[${" ".repeat(70_000)}]\n`],
  ];
  for (const text of texts) {
    const frame = { control: "batch", targetActor: "service", payload: new TextEncoder().encode(text) } as const;
    assertThrows(() => new ServerStage().receive(frame), WireError, undefined, text.slice(0, 40));
  }
});

test("a receipt for calls that were not sent is refused", () => {
  const credit = { accepted: 1, messages: 0, bytes: 0 };
  assertThrows(() => new ClientStage().receive({ control: "read", credit }), WireError);
});

test("the window of a key that keeps up grows to 64", () => {
  const link = new Connection();
  const sizes = Array.from({ length: 4 }, () => {
    const sent = link.call("a", Infinity);
    link.accept(link.read());
    link.report();
    return sent;
  });
  assertEquals(sizes, [32, 64, 64, 64]);
});

test("a key has at most 256 KiB unaccepted, and one more call", () => {
  assertEquals(new Connection().call("a", Infinity, { text: "x".repeat(100_000) }), 3);
});

test("full keys together hold about 2 MiB, and then one call each, so that the server keeps reading", () => {
  const link = new Connection();
  const text = "x".repeat(16_000);
  const sent = Array.from({ length: 100 }, (_, key) => link.call(`${key}`, Infinity, { text, isTell: true }));
  assertLessOrEqual(sent.reduce((sum, calls) => sum + calls) * text.length, 3_500_000);
  assertEquals(sent.at(-1), 1);
});

test("the waiting calls of a key's dropped window stop counting once its next window is used", () => {
  const link = new Connection();
  const text = "x".repeat(3_000_000);
  link.call("a", 1, { text });
  const first = link.read();
  link.report();
  link.dropWindows();
  link.call("a", 1);
  const second = link.read();
  link.report();
  link.accept([...first, ...second]);
  link.report();
  assertEquals(link.call("b", Infinity), 32);
});

test("a full key gets one call for each that is accepted, and at most 32 wait", () => {
  const link = new Connection();
  link.call("a", Infinity);
  const waiting = link.read();
  link.report();
  assertEquals({ full: link.call("a", 1), other: link.call("b", 1) }, { full: 0, other: 1 });
  link.accept(waiting.slice(0, 2));
  link.server.session.fill();
  link.client.receive(...link.server.flush());
  assertEquals(link.call("a", Infinity), 2);
});

test("a key that was quick gets a small window again once it is full", () => {
  const link = new Connection();
  link.call("a", Infinity);
  link.accept(link.read());
  link.report();
  link.call("a", 3);
  link.read();
  link.report();
  assertEquals(link.call("a", Infinity), 29);
});

test("beside many waiting calls, a new key starts with a window of 4, which grows", () => {
  const link = new Connection();
  for (let key = 0; key < 32; key++) link.call(`${key}`, Infinity);
  link.read();
  link.report();
  const sizes = Array.from({ length: 3 }, () => {
    const sent = link.call("new", Infinity);
    link.accept(link.read());
    link.report();
    return sent;
  });
  assertEquals(sizes, [4, 8, 16]);
});

test("at most 2,048 calls of a connection are unread, and those to full keys do not count", () => {
  const link = new Connection();
  const sendTo = (prefix: string) =>
    Array.from({ length: 3_000 }, (_, n) => link.call(`${prefix}${n}`, 1)).reduce((sum, sent) => sum + sent);
  assertEquals(sendTo("a"), 2_048);
  link.read();
  link.report();
  assertEquals(sendTo("b"), 2_048);
});

test("tells by key take none of the asks of a connection, on either side", () => {
  const link = new Connection({ asksMax: 2 });
  const sent = { tells: link.call("a", 10, { isTell: true }), asks: link.call("b", 10) };
  assertEquals({ ...sent, delivered: link.read().length }, { tells: 10, asks: 2, delivered: 12 });
});

test("a receipt leaves with the next write only once half of a window is used", () => {
  const writesReceipt = (keys: number, callsEach: number, text = ""): boolean => {
    const link = new Connection();
    for (let key = 0; key < keys; key++) link.call(`${key}`, callsEach, { text });
    link.accept(link.read());
    link.server.session.fill();
    return link.server.flush().length > 0;
  };
  const seen = {
    few: writesReceipt(10, 15),
    oneKey: writesReceipt(1, 16),
    manyKeys: writesReceipt(1_024, 1),
    large: writesReceipt(1, 1, "x".repeat(140_000)),
  };
  assertEquals(seen, { few: false, oneKey: true, manyKeys: true, large: true });
});

test("in random traffic, no call counts as accepted before it is, and each key opens again", () => {
  for (let seed = 1; seed <= 20; seed++) {
    const random = new Seeded(seed);
    const link = new Connection();
    const keys = ["a", "b", "c"].map((key) => ({ key, waiting: [] as Inbound[], accepted: 0 }));
    const read = (): void => {
      for (const call of link.read()) keys.find(({ key }) => key === call.envelope.key)!.waiting.push(call);
    };
    for (let step = 0; step < 300; step++) {
      const one = random.pick(keys);
      const action = random.below(4);
      if (action === 0) link.call(one.key, random.below(50), { isTell: true });
      else if (action === 1) read();
      else if (action === 2) link.report();
      else {
        const calls = one.waiting.splice(0, random.below(60));
        link.accept(calls);
        one.accepted += calls.length;
      }
      for (const { key, accepted } of keys) assertLessOrEqual(link.windowOf(key).accepted, accepted, `seed ${seed}`);
    }
    read();
    for (const { waiting } of keys) link.accept(waiting);
    link.report();
    for (const { key } of keys) assert(link.windowOf(key).isAllAccepted && link.windowOf(key).hasRoom, `seed ${seed}`);
  }
});
