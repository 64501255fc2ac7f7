// What a clean restart of the store means for the attempts of steps. In virtual time.

import { assertEquals, assertRejects } from "@std/assert";
import { Rejection } from "../../../../../mod.ts";
import { durableStoresOf } from "../../../../../src/durable/core/inspection.ts";
import {
  DurableMethodActor,
  entity,
  type StepContext,
  type StepOptions,
  workflow,
} from "../../../../../src/durable/mod.ts";
import { ManualClock } from "../../../../../src/testing/mod.ts";
import { recordLog } from "../../../../support/recorded_log.ts";
import { Nodes } from "../../sharding/nodes.ts";
import { RestartingStore } from "../../sharding/restarting_store.ts";

class Counter extends DurableMethodActor<{ total: number }> {
  add(): number {
    return ++this.state.total;
  }
}
const Counters = entity<Counter>("counter");
const Videos = workflow<void, unknown>("video");

/** A node with one workflow, whose step gives its attempts to the test. */
async function scene(stack: AsyncDisposableStack, options: StepOptions<unknown> = {}) {
  stack.use(recordLog());
  const clock = new ManualClock(1_000);
  const database = new RestartingStore(clock, 1);
  database.isClean = true;
  const nodes = stack.use(new Nodes(database.store, clock));
  const attempts: (PromiseWithResolvers<unknown> & { ctx: StepContext })[] = [];
  const transcode = (ctx: StepContext) => {
    attempts.push({ ...Promise.withResolvers(), ctx });
    return attempts.at(-1)!.promise;
  };
  const entities = await nodes.start("a", (entities) => {
    entities.host(Counters, () => new Counter({ total: 0 }));
    entities.host(Videos, (_, { step }) => step("transcode", transcode, { timeout: 60_000, ...options }), {
      maxSteps: 1,
      strict: true,
    });
  });
  const video = entities.at(Videos, "1");
  await nodes.run(video.start());
  await clock.advance(100);
  const restart = async (ms = 5_000) => {
    database.restart();
    await clock.advance(ms);
  };
  const view = durableStoresOf(entities.system).views[0]!;
  return { nodes, clock, database, entities, video, attempts, first: attempts[0]!, restart, view };
}

function test(name: string, act: (on: Awaited<ReturnType<typeof scene>>) => Promise<void>, options?: object): void {
  Deno.test(name, async () => {
    await using stack = new AsyncDisposableStack();
    await act(await scene(stack, options));
  });
}

test("a running attempt outlasts several restarts", async ({ nodes, video, attempts, first, restart, view }) => {
  for (let restarts = 0; restarts < 4; restarts++) await restart();
  first.resolve("done");
  assertEquals([await nodes.run(video.result()), attempts.length, view.abortedSteps], ["done", 1, 0]);
});

test("a result that the restart has kept from the store is stored", async (on) => {
  on.database.restart();
  on.first.resolve("done");
  await on.clock.advance(5_000);
  assertEquals([await on.nodes.run(on.video.result()), on.attempts.length, on.view.abortedSteps], ["done", 1, 0]);
});

for (const error of [new Error("The connection has ended"), new Rejection("No such user")]) {
  test(`an adopted attempt that throws "${error.message}" is repeated, and uses no try`, async (on) => {
    const { nodes, attempts, view } = on;
    await on.restart();
    on.first.reject(error);
    await on.clock.advance(100);
    attempts[1]!.resolve("done");
    assertEquals([await nodes.run(on.video.result()), attempts[1]!.ctx.attempt, view.abortedSteps], ["done", 1, 1]);
  }, { tries: 1 });
}

test("an adopted attempt that throws after a cancel is the last", async (on) => {
  await on.restart();
  await on.nodes.run(on.video.cancel());
  await on.clock.advance(100);
  on.first.reject(new Error("The service is busy"));
  await assertRejects(() => on.nodes.run(on.video.result()));
  assertEquals(on.attempts.length, 1);
});

for (const other of ["step", "sleep"]) {
  test(`a step that runs beside a ${other} is repeated, because the code may change its variables`, async (on) => {
    const wait = (ms: number) => new Promise<void>((resolve) => on.clock.schedule(ms, resolve));
    const Invoices = workflow("invoice", async (_: void, { step, sleep }) => {
      let price = 100;
      const invoice = step("invoice", () => wait(20_000).then(() => price));
      await (other === "step" ? step("discount", () => wait(10_000)) : sleep(10_000));
      price = 90;
      return await invoice;
    });
    on.entities.host(Invoices);
    const invoice = on.entities.at(Invoices, "1");
    await on.nodes.run(invoice.start());
    await on.clock.advance(100);
    await on.restart();
    assertEquals(on.view.abortedSteps, other === "step" ? 2 : 1);
  });
}

test("progress that is saved during the restart is stored", async ({ nodes, database, attempts, first, restart }) => {
  database.restart();
  await nodes.run(first.ctx.save(7));
  database.isClean = false;
  await restart();
  assertEquals(attempts.map(({ ctx }) => ctx.saved), [undefined, 7]);
});

test("an adopted attempt keeps its permit, and obeys a cancel", async (on) => {
  await on.nodes.run(on.entities.at(Videos, "2").start());
  await on.restart();
  assertEquals([on.attempts.length, on.first.ctx.signal.aborted], [1, false]);
  await on.nodes.run(on.video.cancel());
  await on.clock.advance(100);
  on.first.resolve(undefined);
  await on.clock.advance(100);
  assertEquals([on.attempts.length, on.first.ctx.signal.aborted], [2, true]);
}, { abortOnCancel: true });

type Scene = Awaited<ReturnType<typeof scene>>;

/** Restarts, and calls `meanwhile` before the store has said that the restart was clean. */
async function whileDetached({ database, restart, clock }: Scene, meanwhile: () => unknown): Promise<void> {
  const verdict = Promise.withResolvers<boolean>();
  database.isClean = verdict.promise;
  await restart(1_500);
  await meanwhile();
  verdict.resolve(true);
  await clock.advance(5_000);
}

const REPEATED: Record<string, (on: Scene) => Promise<void>> = {
  "the restart was not clean": (on) => (on.database.isClean = false, on.restart()),
  "the store does not say so in time": (on) => whileDetached(on, () => on.clock.advance(3_000)),
  "it has used at": (on) => (on.first.ctx.at(Counters, "1"), on.restart()),
  "it has used output": (on) => (on.first.ctx.output, on.restart()),
  "it uses at meanwhile": (on) => whileDetached(on, () => on.first.ctx.at(Counters, "1")),
  "it uses output meanwhile": (on) => whileDetached(on, () => on.first.ctx.output),
};

for (const [why, disturb] of Object.entries(REPEATED)) {
  test(`an attempt is aborted, counted and repeated if ${why}`, async (on) => {
    await disturb(on);
    assertEquals([on.first.ctx.signal.aborted, on.attempts.length, on.view.abortedSteps], [true, 2, 1]);
    on.first.resolve("first");
    on.attempts[1]!.resolve("second");
    assertEquals(await on.nodes.run(on.video.result()), "second");
  });
}

for (const stop of ["cancel", "terminate"] as const) {
  test(`a ${stop} that comes during the restart aborts the attempt`, async (on) => {
    await whileDetached(on, () => void on.video[stop]());
    assertEquals([on.first.ctx.signal.aborted, on.attempts.length], [true, 1]);
  }, { abortOnCancel: true, undo: () => new Promise(() => {}) });
}

test("a close during the restart aborts the attempt", async (on) => {
  await whileDetached(on, () => void on.entities.close({ timeout: 0 }));
  assertEquals([on.first.ctx.signal.aborted, on.attempts.length, on.view.abortedSteps], [true, 1, 1]);
});

test("an attempt is aborted as soon as its node finds that another has the shard", async (on) => {
  const hang = () => new Promise(() => {});
  await on.nodes.start("b", (entities) => entities.host(Videos, (_, { step }) => step("transcode", hang)));
  await on.database.takeAway("video", 0, "b");
  await on.restart(1_100);
  assertEquals(on.first.ctx.signal.aborted, true);
});
