// Features that meet in one turn or one commit: deletion, timers, rejections, idempotency keys and failed commits.

import { assertEquals, assertRejects } from "@std/assert";
import { ActorFailedError, type Message, Rejection } from "../../../../mod.ts";
import {
  DurableActor,
  type DurableContext,
  type Entities,
  entity,
  MemoryStore,
  NotStoredError,
} from "../../../../src/durable/mod.ts";
import { ManualClock } from "../../../../src/testing/mod.ts";
import { AuditedStore } from "../../../support/audited.ts";
import { test } from "../../../support/pure.ts";
import { add, live, Plain } from "../accounts.ts";
import { FaultyStore } from "../faulty_store.ts";

const NO_JITTER = { next: () => 0, bytes: (length: number) => new Uint8Array(length) };

interface Step<T extends string> extends Message<readonly string[]> {
  readonly type: T;
}
type Steps = Step<"a"> | Step<"b"> | Step<"c"> | Step<"read">;
type Script = (ctx: DurableContext<Steps>, write: (line: string) => void, lines: readonly string[]) => void;

const Logs = entity<Steps>("log");
class Log {
  lines: string[] = [];
  written({ line }: { line: string }): void {
    this.lines.push(line);
    if (line === "") throw new Rejection("The line is empty");
  }
}

/** Hosts an actor whose handlers are the scripts, and returns its address. */
function hostLog(entities: Entities, scripts: Partial<Record<Steps["type"], Script>>) {
  class Scripted extends DurableActor<Steps, Log> {
    a({ type }: Steps, ctx: DurableContext<Steps>): readonly string[] {
      scripts[type]?.(ctx, (line) => this.persist({ type: "written", line }), this.state.lines);
      return this.state.lines;
    }
    b(msg: Steps, ctx: DurableContext<Steps>): readonly string[] {
      return this.a(msg, ctx);
    }
    c(msg: Steps, ctx: DurableContext<Steps>): readonly string[] {
      return this.a(msg, ctx);
    }
    read(): readonly string[] {
      return this.state.lines;
    }
  }
  entities.host(Logs, () => new Scripted(new Log()), { idleTimeout: 1_000 });
  return entities.at(Logs, "log");
}

test("a projection gets the events of the turn that deletes their actor", () =>
  live(new AuditedStore(), async (entities, clock) => {
    const log = hostLog(entities, {
      a: (_, write) => write("opened"),
      b: (ctx, write) => {
        write("closed");
        ctx.delete();
      },
    });
    for (const type of ["b", "a", "b"] as const) await log.send({ type });
    const told: string[] = [];
    await entities.project("lines", Logs, Log, (events) => {
      for (const { event } of events) told.push(event.type === "written" ? event.line : event.type);
    }).caughtUp();
    assertEquals(told, ["closed", "~deleted", "opened", "closed", "~deleted"]);
    await clock.advance(5_000);
    assertEquals(await log.send({ type: "read" }), []);
  }));

test("a timer set in the turn that deletes its actor does not recreate the actor", () =>
  live(new AuditedStore(), async (entities, clock) => {
    await hostLog(entities, {
      a: (ctx) => {
        ctx.runLater(10, { type: "b" });
        ctx.delete();
      },
      b: (_, write) => write("back"),
    }).send({ type: "a" });
    await clock.advance(100);
    assertEquals(await Array.fromAsync(entities.keys(Logs)), []);
  }));

for (
  const [what, b, expected] of [
    ["cancels", (ctx) => ctx.cancelLater("c"), []],
    ["deletes", (ctx) => ctx.delete(), []],
    ["postpones", (ctx) => ctx.runLater(50, { type: "c" }), ["at 150"]],
  ] satisfies [string, Script, string[]][]
) {
  test(`an overdue timer does not fire if an earlier one ${what} it`, async () => {
    const [store, clock] = [new AuditedStore(), new ManualClock()];
    const a: Script = (ctx) => {
      ctx.runLater(10, { type: "b" });
      ctx.runLater(20, { type: "c" });
    };
    await live(store, (entities) => hostLog(entities, { a }).send({ type: "a" }), clock);
    await clock.advance(100);
    await live(store, async (entities) => {
      const log = hostLog(entities, { b, c: (ctx, write) => write(`at ${ctx.now}`) });
      assertEquals(await log.send({ type: "read" }), []);
      await clock.advance(100);
      assertEquals(await log.send({ type: "read" }), expected);
    }, clock);
  });
}

test("a rejection from the method of an event leaves the state as it was", () =>
  live(new MemoryStore({ forgets: false }), async (entities) => {
    const log = hostLog(entities, { a: (_, write) => write("first"), b: (_, write) => write("") });
    await log.send({ type: "a" });
    await assertRejects(() => log.send({ type: "b" }), Rejection);
    assertEquals(await log.send({ type: "read" }), ["first"]);
  }));

test("a duplicate message gets the stored reply after a reload, even if the handler would now fail", () =>
  live(new AuditedStore(), async (entities, clock) => {
    hostLog(entities, {
      a: (_, write, lines) => {
        if (lines.length > 0) throw new Error("It is paid already");
        write("paid");
      },
    });
    const pay = (idempotencyKey: string) => entities.at(Logs, "log", { idempotencyKey }).send({ type: "a" });
    await pay("1");
    await clock.advance(5_000);
    assertEquals(await pay("1"), ["paid"]);
    await assertRejects(() => pay("2"), ActorFailedError);
    await clock.advance(86_400_000);
    await assertRejects(() => pay("1"), ActorFailedError);
  }));

test("an actor keeps its acknowledged changes if it reloads while another actor's commit fails", async () => {
  const clock = new ManualClock();
  const store = new FaultyStore(new AuditedStore(), clock, NO_JITTER);
  await live(store, async (entities) => {
    const ada = hostLog(entities, {
      a: (_, write) => write("a"),
      b: (_, write) => {
        write("b");
        throw new Rejection("No");
      },
    });
    const [bob, eve] = [entities.at(Logs, "bob"), entities.at(Plain, "eve")];
    for (const log of [ada, bob]) log.trySend({ type: "read" });
    eve.trySend(add(0));
    await clock.advance(10);
    store.pauseMs = 10;
    store.fault = ({ actors }) => actors.has("log/bob") ? "full" : undefined;
    eve.trySend(add(1));
    await clock.advance(5);
    // The rejection makes each actor reload, for which it waits behind its own change.
    for (const type of ["a", "b", "read"] as const) bob.trySend({ type });
    await clock.advance(10);
    const replies = Promise.allSettled((["a", "b", "read"] as const).map((type) => ada.send({ type })));
    await clock.advance(100);
    assertEquals((await replies).map((reply) => reply.status === "fulfilled" && reply.value), [["a"], false, ["a"]]);
  }, clock);
});

test("the error of a message with an idempotency key does not expose an earlier uncommitted change", async () => {
  const clock = new ManualClock();
  const store = new FaultyStore(new AuditedStore(), clock, NO_JITTER);
  await live(store, async (entities) => {
    store.pauseMs = 10;
    store.fault = () => "full";
    entities.at(Plain, "ada").trySend(add(1));
    await clock.advance(15);
    const ada = entities.at(Plain, "ada", { idempotencyKey: "1" });
    await Promise.all([assertRejects(() => ada.send(add(666)), NotStoredError), clock.advance(100)]);
  }, clock);
});

for (const isClosing of [false, true]) {
  Deno.test(`tells queued behind a duplicate message run in order${isClosing ? ", also during close()" : ""}`, async () => {
    const store = new AuditedStore();
    const numbers = Array.from({ length: 200 }, (_, n) => 1_000 + n);
    await live(store, (entities) => entities.at(Plain, "ada", { idempotencyKey: "k" }).send(add(1)));
    await live(store, async (entities, clock) => {
      const ada = entities.at(Plain, "ada");
      await ada.send({ type: "list" });
      const repeated = entities.at(Plain, "ada", { idempotencyKey: "k" }).send(add(1));
      for (const n of numbers) {
        ada.trySend(add(n));
        if (!isClosing) await undefined;
      }
      await (isClosing ? entities.close() : clock.advance(1));
      assertEquals(await repeated, 1);
    });
    assertEquals(await live(store, (entities) => entities.at(Plain, "ada").send({ type: "list" })), [1, ...numbers]);
  });
}

Deno.test("asks queued behind a duplicate message get outcomes that the duplicate has not affected", async () => {
  const store = new AuditedStore();
  const keyed = (entities: Entities) => entities.at(Plain, "ada", { idempotencyKey: "k" }).send(add(1));
  await live(store, keyed);
  await live(store, async (entities) => {
    const ada = entities.at(Plain, "ada");
    await ada.send(add(0));
    const asks = [keyed(entities), ...[2, 0, 13, 666, 4].map((n) => ada.send(add(n)))];
    const outcomes = await Promise.all(asks.map((ask) => ask.catch((error) => (error.cause ?? error).message)));
    assertEquals(outcomes, [1, 3, 3, "Bad luck after 2", "A bug after 2", 7]);
  });
});
