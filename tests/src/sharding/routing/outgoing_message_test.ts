// The order and the fate of messages to other nodes, however they are sent. In virtual time.

import { assertEquals, assertRejects, assertStrictEquals, assertStringIncludes } from "@std/assert";
import {
  Actor,
  AskTimeoutError,
  type Context,
  MailboxClosedError,
  type Message,
  SupervisorStrategy,
} from "../../../../mod.ts";
import { Entities, entity } from "../../../../src/durable/mod.ts";
import { OwnerLostError } from "../../../../src/keyed/errors.ts";
import { TRY_SEND_BUFFER_MS } from "../../../../src/keyed/limits.ts";
import { PENDING_TRY_SENDS_MAX } from "../../../../src/sharding/limits.ts";
import { OutgoingMessage } from "../../../../src/sharding/routing/outgoing_message.ts";
import { Undelivered } from "../../../../src/sharding/routing/shard_task.ts";
import { ManualClock } from "../../../../src/testing/spi.ts";
import { AuditedStore } from "../../../support/audited.ts";
import { VirtualSystem } from "../../../support/virtual.ts";
import { onlyShared, sharedStoreOf } from "../../durable/engines.ts";
import { Nodes } from "../nodes.ts";

interface Note extends Message {
  readonly type: "note";
  readonly n: number;
}
const Logs = entity<Note>("log");
const note = (n: number): Note => ({ type: "note", n });
const upTo = (length: number) => Array.from({ length }, (_, n) => n);

function hosting(notes: number[], ready?: Promise<void>): (entities: Entities) => void {
  class Log extends Actor<Note> {
    async note({ n }: Note): Promise<void> {
      await ready;
      notes.push(n);
    }
  }
  return (entities) => entities.hostInMemory(Logs, () => new Log(), { capacity: 2 });
}

Deno.test("send() and trySend() keep their order while a shard is first taken and then handed over", async () => {
  await using nodes = new Nodes(new AuditedStore({ shards: 1 }));
  const notes: number[] = [];
  const log = (await nodes.start("sender", () => {})).at(Logs, "ada");
  const a = await nodes.start("a", hosting(notes));
  await nodes.clock.advance(1_000);
  const pending: Promise<unknown>[] = [];
  for (const n of upTo(100)) {
    if (n === 30) await nodes.start("b", hosting(notes)).then(() => nodes.clock.advance(1_000));
    if (n === 50) pending.push(a.close());
    if (n % 3 < 2) pending.push(log.send(note(n)));
    else assertEquals(log.trySend(note(n)), "sent");
    await nodes.clock.advance(0.5);
  }
  await nodes.run(Promise.all(pending));
  assertEquals(notes, upTo(100));
});

Deno.test("trySend() to a slow actor on another node returns full and loses no accepted message", async () => {
  await using nodes = new Nodes(null);
  const notes: number[] = [];
  const ready = Promise.withResolvers<void>();
  const log = (await nodes.start("sender", () => {})).at(Logs, "ada");
  await nodes.start("a", hosting(notes, ready.promise));
  await nodes.run(log.doSend(note(0)));
  const results = upTo(PENDING_TRY_SENDS_MAX + 1).map((n) => log.trySend(note(n + 1)));
  await nodes.clock.advance(2 * TRY_SEND_BUFFER_MS);
  ready.resolve();
  await nodes.clock.advance(10);
  assertEquals([notes.length, results.indexOf("full")], [PENDING_TRY_SENDS_MAX + 1, PENDING_TRY_SENDS_MAX]);
});

Deno.test("messages that were sent before the entities close still leave the node", async () => {
  await using nodes = new Nodes(null);
  const notes: number[] = [];
  await nodes.start("a", hosting(notes));
  const sender = await nodes.start("sender", () => {});
  sender.at(Logs, "ada").trySend(note(0));
  await nodes.run(Promise.all([sender.at(Logs, "bob").send(note(0)), sender.close()]));
  assertEquals(notes, [0, 0]);
});

Deno.test("closed entities refuse messages at once, also to keys and kinds that they never used", async () => {
  await using nodes = new Nodes(null);
  const a = await nodes.start("a", hosting([]));
  await nodes.run(a.close());
  for (const log of [a.at(Logs, "ada"), a.at(entity<Note>("other"), "ada")]) {
    assertEquals([log.trySend(note(0)), await nodes.run(log.doSend(note(0)), 0)], ["closed", "closed"]);
    await assertRejects(() => log.send(note(0)), MailboxClosedError, "the entities are closed");
  }
});

Deno.test("trySend() drops and reports messages for an unhosted kind, and is bounded until a shard's owner is confirmed", async () => {
  await using nodes = new Nodes(null);
  const notes: number[] = [];
  const log = (await nodes.start("sender", () => {})).at(Logs, "ada");
  log.trySend(note(-1));
  await nodes.clock.advance(TRY_SEND_BUFFER_MS);
  assertEquals(nodes.events.get("sender")!.map(({ kind }) => kind), ["delivery-failed"]);
  await nodes.start("a", hosting(notes));
  await nodes.clock.advance(10);
  assertEquals(upTo(PENDING_TRY_SENDS_MAX + 1).map((n) => log.trySend(note(n))).indexOf("full"), PENDING_TRY_SENDS_MAX);
  await nodes.clock.advance(10);
  assertEquals(notes, upTo(PENDING_TRY_SENDS_MAX));
});

Deno.test("an ask that has waited for its shard times out with its caller's timeout, not with the rest of it", async () => {
  for (const asker of ["a", "sender"]) {
    await using nodes = new Nodes(new AuditedStore({ shards: 1 }));
    const ready = Promise.withResolvers<void>();
    const a = await nodes.start("a", () => {});
    const log = (asker === "a" ? a : await nodes.start(asker, () => {})).at(Logs, "ada");
    const failure = assertRejects(() => log.send(note(0), { timeout: 3_000 }), AskTimeoutError);
    await nodes.clock.advance(700);
    hosting([], ready.promise)(a);
    const { message, outcome, timeoutMs } = await nodes.run(failure);
    ready.resolve();
    assertEquals([outcome, timeoutMs], ["unknown", 3_000]);
    assertStringIncludes(message, " within 3000 ms: ");
  }
});

Deno.test("an ask that times out on another node names that node", async () => {
  await using nodes = new Nodes(null);
  const ready = Promise.withResolvers<void>();
  const a = await nodes.start("a", hosting([], ready.promise));
  const sender = await nodes.start("sender", () => {});
  const timeOut = (from: Entities) =>
    nodes.run(assertRejects(() => from.at(Logs, "ada").send(note(0), { timeout: 500 }), AskTimeoutError));
  const errors = [await timeOut(sender), await timeOut(a)];
  ready.resolve();
  assertEquals(errors.map(({ message }) => message.endsWith(". It was addressed to the node a")), [true, false]);
});

Deno.test("a timeout that is the reason of a signal reaches the asker unchanged", async () => {
  await using nodes = new Nodes(null);
  const ready = Promise.withResolvers<void>();
  const a = await nodes.start("a", hosting([], ready.promise));
  for (const from of [await nodes.start("sender", () => {}), a]) {
    const log = from.at(Logs, "ada");
    const rest = new AbortController();
    const cancelled = log.send(note(0), { signal: rest.signal }).catch((reason) => reason);
    const first = await nodes.run(assertRejects(() => log.send(note(1), { timeout: 500 }), AskTimeoutError));
    rest.abort(Object.freeze(first));
    assertStrictEquals(await nodes.run(cancelled), first);
  }
  ready.resolve();
});

Deno.test("a timeout that the actor's node notices first is not blamed on an ask of the handler", async () => {
  await using nodes = new Nodes(null);
  const ready = Promise.withResolvers<void>();
  const clockOfHost = new ManualClock();
  await nodes.start("a", hosting([], ready.promise), clockOfHost);
  const log = (await nodes.start("sender", () => {})).at(Logs, "ada");
  const failure = assertRejects(() => log.send(note(0), { timeout: 5_000 }), AskTimeoutError);
  await nodes.clock.advance(1_000);
  await clockOfHost.advance(5_000);
  const { message } = await nodes.run(failure, 1_000);
  ready.resolve();
  assertStringIncludes(message, "within 5000 ms: it was sent, but the receiver did not answer in time");
});

Deno.test("the timeout of a handler's own ask is named to other nodes, and never changed", async () => {
  await using nodes = new Nodes(new AuditedStore({ shards: 1 }));
  const facts = { messageType: "print", timeoutMs: 100, started: true, queued: 0, busyMs: 100 };
  const inner = Object.freeze(new AskTimeoutError({ ...facts, target: "/printer" }));
  class Log extends Actor<Note> {
    note(): void {
      throw inner;
    }
  }
  const options = { strategy: SupervisorStrategy.resume };
  const a = await nodes.start("a", (entities) => entities.hostInMemory(Logs, () => new Log(), options));
  assertStrictEquals(await nodes.run(assertRejects(() => a.at(Logs, "ada").send(note(0)))), inner);
  const log = (await nodes.start("sender", () => {})).at(Logs, "ada");
  await nodes.run(assertRejects(() => log.send(note(0)), AskTimeoutError, inner.message));

  const reason = Object.freeze(new AskTimeoutError({ ...facts, target: "/log/ada" }));
  const aborted = assertRejects(() => a.at(Logs, "ada").send(note(0), { signal: AbortSignal.abort(reason) }));
  assertStrictEquals(await nodes.run(aborted), reason);
});

Deno.test("the trouble of the store is added to an ask's own timeout, and not to that of its handler's ask", async () => {
  await using system = new VirtualSystem();
  const shared = sharedStoreOf(new AuditedStore({ shards: 1 }), system.clock);
  const store = onlyShared(Object.assign(shared, { trouble: () => new Error("The store is congested") }));
  await using entities = await Entities.open(system, { store });
  const facts = { messageType: "print", timeoutMs: 100, started: true, queued: 0, busyMs: 100 };
  const inner = new AskTimeoutError({ ...facts, target: "/printer" });
  const { message } = inner;
  class Log extends Actor<Note> {
    async note({ n }: Note, ctx: Context<Note>): Promise<void> {
      if (n === 0) throw inner;
      await ctx.sleep(1_000);
    }
  }
  entities.hostInMemory(Logs, () => new Log(), { strategy: SupervisorStrategy.resume });
  const log = entities.at(Logs, "ada");
  assertStrictEquals(await assertRejects(() => log.send(note(0))), inner);
  assertEquals({ message: inner.message, cause: inner.cause }, { message, cause: undefined });
  const own = assertRejects(() => log.send(note(1), { timeout: 500 }), AskTimeoutError, "The store is congested");
  await Promise.all([own, system.clock.advance(1_000)]);
});

Deno.test("a call with an idempotency key keeps its number, and counts an attempt for each lost owner", async () => {
  const lost = new OwnerLostError("The connection was lost", { target: "/log/ada", messageType: "note" });
  const results = [new Undelivered(lost), new Undelivered(undefined), new Undelivered(lost), "done"];
  const calls: unknown[] = [];
  const remoteAsks = {
    nextCall: () => ({ from: "web", n: calls.length + 1, attempt: 0 }),
    run: (_host: unknown, _task: unknown, { request }: { request: { call: unknown } }) => {
      return results[calls.push(request.call) - 1];
    },
  };
  const request = { type: "deliver", stream: "log/ada", message: note(0), origin: { kind: "key", key: "one" } };
  const message = new OutgoingMessage(
    { request } as never,
    { clock: new ManualClock(), remoteAsks, peers: {} } as never,
    {},
  );
  while (!message.isOver) await message.deliver("a", undefined);
  assertEquals(calls, [0, 1, 1, 2].map((attempt) => ({ from: "web", n: 1, attempt })));
});

Deno.test('a tell whose first attempt may have arrived is "aborted" if its resend is turned down', async () => {
  const about = { target: "/log/ada", messageType: "note" };
  const request = { type: "deliver", stream: "log/ada", message: note(0), origin: { kind: "key", key: "one" } };
  const resultOf = async (resend: () => unknown) => {
    const attempts = [() => new Undelivered(new OwnerLostError("The connection was lost", about)), resend];
    const remoteAsks = { nextCall: () => ({ from: "web", n: 1, attempt: 0 }), run: () => attempts.shift()!() };
    const host = { clock: new ManualClock(), remoteAsks, peers: {}, ownership: {}, logLoss() {} };
    const message = new OutgoingMessage({ request, isTell: true } as never, host as never, {});
    while (!message.isOver) await message.deliver("a", undefined);
    return await message.result;
  };
  const results = ["sent", "timeout", "closed", "full"].map((result) => resultOf(() => result));
  results.push(resultOf(() => Promise.reject(new MailboxClosedError("The system has shut down", about))));
  assertEquals(await Promise.all(results), ["sent", "timeout", "aborted", "aborted", "aborted"]);
  const facts = { timeoutMs: 100, started: undefined, queued: 1, busyMs: undefined, outcome: "not-delivered" } as const;
  await assertRejects(
    () => resultOf(() => Promise.reject(new AskTimeoutError({ ...about, ...facts }))),
    AskTimeoutError,
  );
});
