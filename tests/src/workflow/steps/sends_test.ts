// What a step sends through `at`, and the rejections that it throws.

import { assertEquals, assertMatch, assertStringIncludes } from "@std/assert";
import { ask, MethodActor, Rejection, type UnobservedFailure } from "../../../../mod.ts";
import { DurableMethodActor, entity, type StepContext, type StepOptions } from "../../../../src/durable/mod.ts";
import { holdCauseOf } from "../../../../src/entities/spi.ts";
import { test } from "../../../support/pure.ts";
import { at, type Code, Counters, live, newWorld } from "../jobs.ts";

const add = ({ at }: StepContext) => at(Counters, "a").send({ type: "add", n: 1 });
const read = ({ at }: StepContext) => at(Counters, "a").send({ type: "read" });
const note = ({ at }: StepContext) => at(Counters, "a").doSend({ type: "read" });
const save = ({ save }: StepContext) => save(1);
const fail = () => Promise.reject(new Error("down"));
const refuse = () => Promise.reject(new Rejection("no"));
type Action = (ctx: StepContext) => unknown;

/** Runs two workflows whose step does these actions in each of its attempts. Both must end. */
async function reportsOf(attempts: Action[][], options: StepOptions<unknown> = {}): Promise<string[]> {
  const failures: UnobservedFailure[] = [];
  const code: Code = (_, { step }) =>
    step("move", async (ctx) => {
      for (const action of attempts[ctx.attempt - 1]!) await action(ctx);
    }, options).catch(String);
  await live(code, async (_, clock, entities) => {
    entities.hostInMemory(Limiters, () => new Limiter());
    for (const key of "ab") {
      await at(entities, key).start(1);
      await clock.advance(60_000);
      assertEquals((await at(entities, key).status()).kind, "done");
    }
  }, { failures });
  return failures.map(({ error }) => `${error}`);
}

test("a step whose successful retry omits an actor change of an earlier attempt is reported once per kind", async () => {
  for (const second of [[note], []]) {
    const reports = await reportsOf([[add, fail], second]);
    assertEquals(reports.length, 1);
    assertStringIncludes(reports[0]!, '"move" has succeeded without sending "add" to /counter/a');
  }
  assertEquals(await reportsOf([[add, fail], [fail], [add]]), []);
  assertEquals(await reportsOf([[read, fail], []]), []);
  assertEquals(await reportsOf([[add, save, fail], []]), []);
  assertEquals(await reportsOf([[add, fail], [add, save]]), []);
});

test("a step that changes an actor and is then refused is reported once for its kind, unless it is undone", async () => {
  const undo = () => {};
  for (const attempts of [[[add, refuse]], [[add, fail], [refuse]]]) {
    const reports = await reportsOf(attempts, { undo });
    assertEquals(reports.length, 1);
    for (const part of ['"add" to /counter/a', "one step for each effect"]) assertStringIncludes(reports[0]!, part);
  }
  assertEquals(await reportsOf([[read, refuse]], { undo }), []);
  assertEquals(await reportsOf([[save, add, refuse]], { undo }), []);
});

class Limiter extends MethodActor {
  #taken = 0;
  take(): number {
    return ++this.#taken;
  }
}
const Limiters = entity<Limiter>("limiter");
const take = ({ at }: StepContext) => ask(at(Limiters, "a")).take();

test("calls to an in-memory actor neither hold a retry, nor are reported, nor keep its reads from being fresh", async () => {
  assertEquals(await reportsOf([[take, take, fail], [take, take]]), []);
  assertEquals(await reportsOf([[take, fail], []]), []);
  assertEquals(await reportsOf([[take, refuse]]), []);
  await live((_, { step }) =>
    step("wait", async (ctx) => {
      await take(ctx);
      return await read(ctx) || fail();
    }), async (job, clock, entities) => {
    entities.hostInMemory(Limiters, () => new Limiter());
    await job.start(1);
    await clock.advance(10_000);
    await entities.at(Counters, "a").send({ type: "add", n: 5 });
    await clock.advance(60_000);
    assertEquals(await job.result({ timeout: 0 }), 5);
  });
});

test("a call that an earlier attempt has tracked is not reported as omitted once its kind is in memory", async () => {
  class StoredLimiter extends DurableMethodActor<{ taken: number }> {
    take(): number {
      return ++this.state.taken;
    }
  }
  const failures: UnobservedFailure[] = [];
  const world = { ...newWorld(), failures };
  const code: Code = (_, { step }) => step("take", (ctx) => take(ctx).then(() => ctx.attempt > 1 || fail()));
  await live(code, async (job, clock, entities) => {
    entities.host(entity<StoredLimiter>("limiter"), () => new StoredLimiter({ taken: 0 }));
    await job.start(1);
    await clock.settle();
  }, world);
  await live(code, async (job, clock, entities) => {
    entities.hostInMemory(Limiters, () => new Limiter());
    await clock.advance(60_000);
    assertEquals({ result: await job.result({ timeout: 0 }), failures }, { result: true, failures: [] });
  }, world);
});

test("a step calls an in-memory actor, which handles the call again at a retry", async () => {
  const failures: UnobservedFailure[] = [];
  await live((_, { step }) =>
    step("take", async ({ at, attempt }) => {
      const taken = await ask(at(Limiters, "a")).take();
      return attempt === 1 ? fail() : taken;
    }), async (job, clock, entities) => {
    entities.hostInMemory(Limiters, () => new Limiter());
    await job.start(1);
    await clock.advance(60_000);
    assertEquals([await job.result({ timeout: 0 }), failures], [2, []]);
  }, { failures });
});

test("a stored rejection matches its class after the program is loaded anew in the same process", async () => {
  const load = (): Code => {
    class Declined extends Rejection {}
    class Expired extends Rejection {}
    return async (_, { step, receive }) => {
      const why = await step("pay", () => Promise.reject(new Declined("no")))
        .catch((error) => [error instanceof Expired, error instanceof Declined]);
      await receive("note");
      return why;
    };
  };
  const world = newWorld();
  await live(load(), (job, clock) => job.start(1).then(() => clock.settle()), world);
  await live(load(), async (job, clock) => {
    await job.send({ type: "note", text: "go" });
    await clock.settle();
    assertEquals(await job.result({ timeout: 0 }), [false, true]);
  }, world);
});

test("a retried step is not held if its identical messages can be told apart", async () => {
  const addTwo: Action = ({ at }) => at(Counters, "a").send({ type: "add", n: 2 });
  const cases: Action[][][] = [
    [[add, add]],
    [[fail], [add, add]],
    [[add, fail], [add, addTwo, addTwo]],
    [[read, add, fail], [read, add, read]],
    [[add, save, add, fail], [add, add]],
  ];
  for (const attempts of cases) assertEquals(await reportsOf(attempts), []);
});

test("a retry that skips finished rows is held, also after a restart, until it is retried by hand", async () => {
  const world = newWorld();
  const rows = new Set([1, 2, 3, 4]);
  const code: Code = (_, { step }) =>
    step("rows", async (ctx) => {
      for (const row of [...rows]) {
        if (row === 3 && ctx.attempt === 1) await fail();
        await add(ctx);
        rows.delete(row);
      }
    });
  await live(code, (job, clock) => job.start(1).then(() => clock.advance(60_000)), world);
  await live(code, async (job, clock) => {
    await clock.advance(60_000);
    const { kind, error } = await job.status();
    assertEquals(kind, "held");
    assertStringIncludes(error!, 'sent identical "add" messages to /counter/a');
    await job.retry();
    await clock.advance(60_000);
    assertEquals((await job.status()).kind, "done");
  }, world);
});

test("retry() lets a step or an undo continue that repeats its identical calls, through later failures too", async () => {
  const addTwice = async (ctx: StepContext) => {
    await add(ctx);
    await add(ctx);
    // The hold is no failure, so the attempt after it has the same number.
    if (ctx.attempt === 1 || (ctx.attempt === 2 && isRetried)) await fail();
  };
  let isRetried: boolean;
  const codes: Readonly<Record<string, Code>> = {
    done: (_, { step }) => step("points", addTwice),
    undone: (_, { step }) => step("points", () => {}, { undo: (_, ctx) => addTwice(ctx) }).then(refuse),
  };
  for (const [end, code] of Object.entries(codes)) {
    isRetried = false;
    await live(code, async (job, clock, entities) => {
      await job.start(1);
      await clock.advance(60_000);
      const { error } = await job.status();
      assertEquals(holdCauseOf(error), "identical-calls");
      assertMatch(error!, /retry\(\).*skip\(\)/);
      isRetried = await job.retry();
      await clock.advance(60_000);
      const total = await entities.at(Counters, "a").send({ type: "read" });
      assertEquals({ kind: (await job.status()).kind, total }, { kind: end, total: 2 });
    });
  }
});

test("a retry() before the hold does not confirm that a step repeats its identical calls", async () => {
  const code: Code = (_, { step }) =>
    step("points", async (ctx) => {
      await add(ctx);
      await add(ctx);
      if (ctx.attempt === 1) await fail();
    }, { backoff: () => 3_600_000 });
  await live(code, async (job, clock) => {
    await job.start(1);
    await clock.advance(60_000);
    await job.retry();
    await clock.advance(60_000);
    assertEquals(holdCauseOf((await job.status()).error), "identical-calls");
  });
});

class Shelf extends DurableMethodActor<{ isLocked: boolean; boxes: number }> {
  unlock(): void {
    this.state.isLocked = false;
  }
  put(): void {
    if (this.state.isLocked) throw new Rejection("locked");
    this.state.boxes++;
  }
  count(): number {
    return this.state.boxes;
  }
}
const Shelves = entity<Shelf>("shelf");
const put = ({ at }: StepContext) => ask(at(Shelves, "a")).put();

/**
 * Retries a rejected undo before and after the shelf is unlocked. Returns the shelf's boxes and the counter's total.
 */
async function retryUndo(undo: (ctx: StepContext) => Promise<unknown>, isRejectedAtEnd = false): Promise<number[]> {
  const code: Code = async (_, { step }) => {
    await step("take", () => {}, { undo: async (_, ctx) => void await undo(ctx) });
    throw new Rejection("no");
  };
  return await live(code, async (job, clock, entities) => {
    entities.host(Shelves, () => new Shelf({ isLocked: true, boxes: 0 }));
    const shelf = ask(entities.at(Shelves, "a"));
    await job.start(1);
    for (const unlocks of [false, true]) {
      await clock.advance(60_000);
      assertEquals((await job.status()).kind, "held");
      if (unlocks) await shelf.unlock();
      await job.retry();
    }
    await clock.advance(60_000);
    assertEquals((await job.status()).kind, isRejectedAtEnd ? "held" : "undone");
    return [await shelf.count(), await entities.at(Counters, "a").send({ type: "read" })];
  });
}

test("a retried undo repeats the call that an actor has rejected, and none that has taken effect", async () => {
  assertEquals(await retryUndo(put), [1, 0]);
  assertEquals(await retryUndo((ctx) => add(ctx).then(() => put(ctx))), [1, 1]);
});

test("a retried undo does not repeat a rejected call that it has replaced with another change", async () => {
  assertEquals(await retryUndo((ctx) => put(ctx).catch(() => add(ctx)).then(refuse), true), [0, 1]);
});
