// A restart waits for the cancellation of a pipe. `tests/restarts/` has the outcomes for each kind of stream.

import { assertEquals, assertLessOrEqual } from "@std/assert";
import { type Addr, type Context, SupervisorStrategy } from "../../../../../mod.ts";
import { test } from "../../../../support/pure.ts";
import {
  act,
  boom,
  type Child,
  type Do,
  parentOf,
  type Script,
  Scripted,
  Stage,
} from "../../../../support/scripted.ts";

const strategy = SupervisorStrategy.restart(3, 10_000);
const fail = (addr: Addr<Do>) => addr.send(act(boom)).catch((error) => error);

function attachPipe(ctx: Context<Do>, cancel: () => void = () => {}): void {
  ctx.addStream(new ReadableStream({ cancel }).pipeThrough(new TransformStream()), { item() {} });
}

for (const children of ["one-for-one", "one-for-all"] as const) {
  test(`a drain during the wait for a cancellation still handles the queue, under ${children}`, async () => {
    await using stage = new Stage();
    const addrs = new Map<string, Addr<Do>>();
    const cancelled = Promise.withResolvers<void>();
    const script: Script = { started: (ctx) => attachPipe(ctx, cancelled.resolve) };
    await stage.spawn("top", parentOf([], addrs, { reader: { script, strategy } }), { children });
    const reader = addrs.get("reader")!;
    fail(reader);
    const queued = reader.send(act((ctx) => ctx.restarts));
    await cancelled.promise;
    for (let n = 0; n < 5; n++) await undefined;
    await stage.system.stop(reader, { drain: true });
    assertEquals(await queued, 1);
  });
}

test("a stop during the wait for a cancellation starts no new instance", async () => {
  await using stage = new Stage();
  const cancelled = Promise.withResolvers<void>();
  let instances = 0;
  const script: Script = { started: (ctx) => attachPipe(ctx, cancelled.resolve) };
  const reader = stage.system.spawn(() => (instances++, new Scripted(script)), { strategy });
  fail(reader);
  await cancelled.promise;
  for (let n = 0; n < 5; n++) await undefined;
  await stage.system.stop(reader);
  assertEquals(instances, 1);
});

test("the members of a group share one wait for their cancellations", async () => {
  const microtasksOf = async (members: number, hasPipes: boolean) => {
    await using stage = new Stage();
    const addrs = new Map<string, Addr<Do>>();
    let hasRestarted = false;
    const started = (ctx: Context<Do>) => {
      hasRestarted ||= ctx.restarts > 0;
      if (hasPipes) attachPipe(ctx);
    };
    const children: Record<string, Child> = {};
    for (let n = 0; n < members; n++) children[`m${n}`] = { script: { started }, strategy };
    await stage.spawn("top", parentOf([], addrs, children), { children: "one-for-all" });
    fail(addrs.get("m0")!);
    let microtasks = 0;
    for (; !hasRestarted && microtasks < 1_000; microtasks++) await undefined;
    return microtasks;
  };
  assertLessOrEqual(await microtasksOf(10, true) - await microtasksOf(10, false), 12);
});

test("a restart waits for the cancellation of the actor's pipe even if a child's stream is cancelled sooner", async () => {
  await using stage = new Stage();
  const log: string[] = [];
  const child: Script = { started: (ctx) => void ctx.addStream(new ReadableStream(), { item() {} }) };
  const started = (ctx: Context<Do>) => {
    log.push("opened");
    let pipe = new ReadableStream({ cancel: () => void log.push("cancelled") });
    // A restart waits long enough for six transforms on Deno.
    for (let n = 0; n < 6; n++) pipe = pipe.pipeThrough(new TransformStream());
    ctx.addStream(pipe, { item() {} });
    ctx.spawnChild(() => new Scripted(child));
  };
  await fail(await stage.spawn("top", { started }, { strategy }));
  await stage.clock.settle();
  assertEquals(log, ["opened", "cancelled", "opened"]);
});
