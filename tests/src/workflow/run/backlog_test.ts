// Workflows that leave memory while they wait. The properties check that parking keeps all other laws.

import { assert, assertEquals, assertLess, assertRejects } from "@std/assert";
import { ActorSystem, Rejection, type UnobservedFailure } from "../../../../mod.ts";
import { durableStoresOf } from "../../../../src/entities/inspection/inspection.ts";
import { Entities, MemoryStore } from "../../../../src/durable/mod.ts";
import { CACHE_SLOT_ATTEMPTS_MAX, SPARE_CACHE_SLOTS, WAITING_RUN_LIMITS } from "../../../../src/workflow/limits.ts";
import { ManualClock } from "../../../../src/testing/spi.ts";
import { longTest } from "../../../support/long.ts";
import { parkAll } from "../../../support/parking.ts";
import { test } from "../../../support/pure.ts";
import { at, type Code, delay, hang, Jobs } from "../jobs.ts";

/** A process that runs one step at a time. */
async function open(code: Code, { isForced = true, store = new MemoryStore({ forgets: false }) } = {}) {
  const [stack, clock, failures] = [new AsyncDisposableStack(), new ManualClock(), [] as UnobservedFailure[]];
  if (isForced) stack.use(parkAll());
  const system = stack.use(new ActorSystem({ clock, onUnobservedFailure: (failure) => void failures.push(failure) }));
  const entities = stack.use(await Entities.open(system, { store }));
  entities.host(Jobs, code, { maxSteps: 1, strict: true });
  return {
    clock,
    store,
    failures,
    entities,
    job: (key: string) => at(entities, key),
    async start(...keys: string[]) {
      await Promise.all(keys.map((key) => at(entities, key).start(0)));
      await clock.advance(0);
    },
    counts() {
      const { loaded, waiting, parked, held } = durableStoresOf(system).views[0]!.kinds[0]!;
      return { loaded, waiting, parked, held };
    },
    [Symbol.asyncDispose]: () => stack.disposeAsync(),
  };
}

const keysUpTo = (length: number) => Array.from({ length }, (_, n) => `${n}`);
const fail = () => Promise.reject(new Error("No answer"));

longTest("beyond a threshold, waiting workflows leave memory, also after a restart, and all of them end", async () => {
  const [service, ran] = [Promise.withResolvers<void>(), new Set<string>()];
  const count = WAITING_RUN_LIMITS.most + SPARE_CACHE_SLOTS.most + 1_000;
  const store = new MemoryStore({ forgets: false });
  {
    await using first = await open((_, { step }) => step("s", hang), { isForced: false, store });
    await first.start(...keysUpTo(count));
    assertLess(first.counts().loaded, count - 900);
  }
  const code: Code = (_, { key, step }) => step("s", () => service.promise.then(() => void ran.add(key)));
  await using second = await open(code, { isForced: false, store });
  await second.clock.advance(1_000);
  assertEquals(second.counts().waiting, count - 1);
  assertLess(second.counts().loaded, count - 900);
  service.resolve();
  await Promise.all(keysUpTo(count).map((key) => second.job(key).result()));
  assertEquals(ran.size, count);
});

test("a few waiting workflows stay in memory", async () => {
  await using app = await open((_, { step }) => step("s", hang), { isForced: false });
  await app.start(...keysUpTo(10));
  assertEquals(app.counts(), { loaded: 10, waiting: 9, parked: 0, held: 0 });
});

test("parked workflows resume in order, and a message does not change their position", async () => {
  const [service, ran] = [Promise.withResolvers<void>(), [] as string[]];
  await using app = await open((_, { key, step, receive }) =>
    Promise.all([step("s", () => (ran.push(key), service.promise)), receive("note")])
  );
  await app.start(...keysUpTo(10));
  await app.job("4").send({ type: "note", text: "" });
  await app.clock.advance(0);
  assertEquals(app.counts(), { loaded: 2, waiting: 9, parked: 8, held: 0 });
  service.resolve();
  await app.clock.advance(0);
  assertEquals(ran, keysUpTo(10));
  assertEquals(app.counts().parked, 0);
});

test("deadlines, messages, cancels and skips reach a parked workflow, whose step then never runs", async () => {
  const ran: string[] = [];
  await using app = await open((_, { key, step, race, receive }) =>
    race([
      () => step("s", () => (ran.push(key), hang()), { undo: () => void ran.push("undo") }),
      async () => (await receive("note", { timeout: key === "deadline" ? 500 : 1e9 }))?.text ?? "late",
    ])
  );
  await app.start("running", "seated", "deadline", "message", "cancel", "skip");
  assertEquals(app.counts().parked, 4);
  assertEquals((await app.job("cancel").status()).kind, "running");
  await app.job("message").send({ type: "note", text: "heard" });
  await app.job("cancel").cancel("Not wanted");
  const { step } = await app.job("skip").status();
  assert(await app.job("skip").skip(step!, "by hand"));
  await app.clock.advance(500);
  const results = await Promise.all(["deadline", "message", "skip"].map((key) => app.job(key).result()));
  assertEquals(results, ["late", "heard", "by hand"]);
  await assertRejects(() => app.job("cancel").result(), Rejection, "Not wanted");
  assertEquals(ran, ["running"]);
});

test("steps and undos are parked between their attempts, and keep their back-off", async () => {
  const times: number[] = [];
  const work = (attempt: number) => (times.push(app.clock.now()), attempt < 3 ? fail() : undefined);
  await using app = await open(async (_, { step }) => {
    await step("s", (ctx) => work(ctx.attempt), { undo: (_, ctx) => work(ctx.attempt), backoff: () => 100 });
    throw new Rejection("No");
  });
  await app.start("a");
  for (let n = 0; n < 4; n++) {
    assertEquals(app.counts(), { loaded: 0, waiting: 1, parked: 1, held: 0 });
    await app.clock.advance(100);
  }
  assertEquals(times, [0, 100, 200, 200, 300, 400]);
});

test("held workflows are parked, and only a retry repeats their step or their report", async () => {
  let [isBroken, attempts] = [true, 0];
  await using app = await open(async (_, { key, step, receive }) => {
    if (isBroken && key === "code") throw new TypeError("A bug");
    await Promise.all([step("s", () => (attempts++, isBroken ? Symbol() as never : 1)), receive("note")]);
  });
  await app.start("code", "step");
  assertEquals(app.counts(), { loaded: 0, waiting: 0, parked: 2, held: 2 });
  await app.job("step").pause();
  await app.job("step").resume();
  for (const key of ["code", "step"]) assertEquals((await app.job(key).status()).kind, "held");
  await app.clock.advance(1_000);
  assertEquals([attempts, app.failures.length], [1, 2]);
  isBroken = false;
  for (const key of ["code", "step"]) {
    await app.job(key).retry();
    await app.job(key).send({ type: "note", text: "" });
    await app.job(key).result();
  }
});

test("a step may await a workflow that is parked behind its own", async () => {
  await using app = await open((_, { key, step }) =>
    step("s", (): Promise<unknown> => key === "parent" ? app.job("child").result() : delay(app.clock, 10))
  );
  await app.start("running", "parent", "child");
  await app.clock.advance(20);
  assertEquals((await app.job("parent").status()).kind, "done");
});

test("an endless workflow does not starve parked workflows", async () => {
  await using app = await open(async (_, { key, step }) => {
    do await step("s", (): Promise<void> => delay(app.clock, 10)); while (key === "endless");
  });
  await app.start("running", "endless", "short");
  await app.clock.advance(10 * (CACHE_SLOT_ATTEMPTS_MAX + 5));
  assertEquals((await app.job("short").status()).kind, "done");
});

test("a step with one try is not reported as repeated because it was parked", async () => {
  await using app = await open(async (_, { step, sleep }) => {
    const once = () => step("s", (): Promise<void> => delay(app.clock, 10), { tries: 1 });
    await once();
    await sleep(5);
    await Promise.all([once(), once()]);
  });
  const kinds: string[] = [];
  app.entities.events.pipeTo(new WritableStream({ write: ({ kind }) => void kinds.push(kind) }));
  await app.start(...keysUpTo(5));
  assertEquals(app.counts().parked, 3);
  await app.job("4").pause();
  await app.job("4").resume();
  await app.clock.advance(1_000);
  for (const key of keysUpTo(5)) assertEquals((await app.job(key).status()).kind, "done");
  assert(!kinds.includes("step-repeated"));
});

test("a workflow in a long back-off leaves memory, even without a backlog", async () => {
  await using app = await open((_, { step }) => step("s", fail, { backoff: () => 600_000 }), { isForced: false });
  await app.start("a");
  await app.clock.advance(5_000);
  assertEquals(app.counts().loaded, 0);
  await app.clock.advance(600_000);
  assertEquals((await app.job("a").status()).tries, 2);
});
