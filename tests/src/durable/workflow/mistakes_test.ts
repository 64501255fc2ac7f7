// Reused keys, unknown options, aborted tries, timeouts, and the order and rate of queues: nothing goes wrong unseen.

import { assertEquals, assertMatch, assertRejects } from "@std/assert";
import { ActorSystem, Rejection, type UnobservedFailure } from "../../../../mod.ts";
import {
  DurableActor,
  type DurableContext,
  Entities,
  entity,
  MemoryStore,
  workflow,
} from "../../../../src/durable/mod.ts";
import { Nodes } from "../sharding/nodes.ts";
import { at, type Code, delay, hang, Jobs, live, liveAndDie, newWorld, outcomeOf, test } from "./jobs.ts";

const [MINUTE, HOUR, DAY] = [60_000, 3_600_000, 86_400_000];
const Kids = workflow<unknown, unknown>("kid" as never);
const fail = (): never => {
  throw new Error("503");
};

/** Runs a job for each key and input, an hour apart. Returns how they stand, and what was reported. */
async function runAll(code: Code, inputs: Record<string, unknown>, kid = (input: unknown) => Promise.resolve(input)) {
  const failures: UnobservedFailure[] = [];
  const outcomes = await live(code, async (_, clock, entities) => {
    entities.host(Kids, kid);
    const outcomes: unknown[] = [];
    for (const [key, input] of Object.entries(inputs)) {
      await at(entities, key).start(input);
      await clock.advance(HOUR);
      const { kind, error } = await at(entities, key).status();
      outcomes.push(kind === "done" ? await at(entities, key).result() : `${kind}: ${error}`);
    }
    await clock.advance(DAY);
    return outcomes;
  }, { failures });
  return { outcomes, reports: failures.map(({ error }) => (error as Error).message) };
}

test("a second call of one key holds the workflow, even in a loop that catches errors", async () => {
  const { outcomes } = await runAll(async (_, { call }) => {
    for (let tries = 0; tries < 2; tries++) await call(Kids, "k", 1).catch(String);
  }, { a: 1 });
  assertMatch(`${outcomes}`, /^held: its code calls \/kid\/k a second time/);
});

test("a key that a workflow uses again, after again() or by start, is refused or reported", async () => {
  const called = await runAll(async (_, { call, again }) => (await call(Kids, "k", 1), again(0)), { a: 1 });
  assertMatch(`${called.outcomes}`, /^undone: Cannot call \/kid\/k: the same workflow has used that key before/);
  const started = await runAll(async (_, { start }) => [await start(Kids, "k", 1), await start(Kids, "k", 1)], {
    a: 1,
  });
  assertMatch(`${started.reports}`, /^The workflow does not run again for \/job\/a: the same workflow/);
});

test("other input is refused whoever has started the key, and a stale outcome is reported", async () => {
  const code: Code = async (input, { start, call }) => (await start(Kids, "k", input), call(Kids, "k", input));
  const { outcomes, reports } = await runAll(code, { a: "ada", b: "bob", c: "ada" });
  assertEquals(outcomes, [
    "ada",
    "undone: Cannot call /kid/k: that key was started with other input before; use a new key",
    "ada",
  ]);
  assertEquals(reports.map((text) => text.match(/other input|had ended before/)?.[0]), [
    ...["other input", "other input"],
    ...["had ended before", "had ended before"],
  ]);
});

test("only one call of a child may undo it", async () => {
  let refunds = 0;
  const { outcomes } = await runAll(async (_, { call }) => {
    await call(Kids, "k", 1, { undo: () => refunds++ });
    throw new Rejection("No");
  }, { a: 1, b: 1 });
  assertEquals(refunds, 1);
  assertMatch(`${outcomes[1]}`, /another call of that key has an undo/);
});

test("a tell to a workflow that never begins is reported", async () => {
  const { reports } = await runAll((_, { tell }) => tell(Jobs, "typo", { type: "note", text: "" }), { a: 1 });
  assertMatch(`${reports}`, /^The tell "note" failed, .*not started within a day$/);
});

test("new calls refuse unknown options, and released ones warn once", async () => {
  const tries = { tries: 3 } as never;
  assertMatch(await outcomeOf((_, { call }) => call(Kids, "k", 1, tries)), /^held: .*call\(\) has no option "tries"/);
  const starts: Code = (_, { start }) => Reflect.apply(start, undefined, [Kids, "k", 1, { timeout: 1 }]);
  assertMatch(await outcomeOf(starts), /^held: .*start\(\) has no option "timeout"/);
  const [warnings, { warn }] = [[] as string[], console];
  console.warn = (text) => warnings.push(text);
  try {
    const code: Code = (_, { step }) => step("s", () => 1, { retries: 3, abortOncancel: true } as never);
    await live(code, async (job) => (await job.start(1, { delay: 1 } as never), job.result()), {
      options: { limit: 1 } as never,
    });
  } finally {
    console.warn = warn;
  }
  assertEquals(warnings, [
    'host() of a workflow has no option "limit": use { queue: { limit } }. It is ignored.',
    `start() of a workflow's address has no option "delay": use sleep() at the beginning of the workflow, or { delay } in host(). It is ignored.`,
    'step() has no option "retries": use tries, which counts the first too. It is ignored.',
    'step() has no option "abortOncancel": use abortOnCancel. It is ignored.',
  ]);
});

test("the undo gets what an aborted try still returns, before earlier steps are undone", async () => {
  const [world, undone] = [newWorld(), [] as unknown[]];
  const undo = (result: unknown) => undone.push(result);
  await live(async (_, { step }) => {
    await step("first", () => "first", { undo });
    await step("book", () => delay(world.clock, 500).then(() => "booking"), { abortOnCancel: true, undo });
  }, async (job, clock) => {
    await job.start(1);
    await clock.advance(100);
    await job.cancel();
    await clock.advance(1_000);
    assertEquals([(await job.status()).kind, undone], ["undone", ["booking", "first"]]);
  }, world);
});

test("the undo waits for a try that was aborted, for one more timeout", async () => {
  for (
    const [isCancelled, ms, expected] of [
      [true, 500, ["wrote 500", "undo 500"]],
      [false, 1_500, ["wrote 1500", "undo 1500"]],
      [true, 5_000, ["undo 1100", "wrote 5000"]],
    ] as const
  ) {
    const [world, log, failures] = [newWorld(), [] as string[], [] as UnobservedFailure[]];
    const note = (what: string) => void log.push(`${what} ${world.clock.now()}`);
    const code: Code = (_, { step }) =>
      step("upload", async ({ signal }) => (await delay(world.clock, ms), note("wrote"), signal.throwIfAborted()), {
        ...{ abortOnCancel: true, timeout: 1_000, tries: 1 },
        undo: () => note("undo"),
      });
    await live(code, async (job, clock) => {
      await job.start(1);
      await clock.advance(100);
      if (isCancelled) await job.cancel();
      await clock.advance(MINUTE);
    }, { ...world, failures });
    assertEquals([log, failures.length], [[...expected], Number(ms === 5_000)]);
  }
});

test("a step that has saved is undone with its progress, and its rejection outlasts a crash", async () => {
  for (const error of [new Error("503"), new Rejection("Bad page")]) {
    const [world, undone] = [newWorld(), [] as unknown[]];
    const code = (end: () => unknown): Code => (_, { step }) =>
      step("copy", ({ save }) => save({ page: 1 }).then(() => Promise.reject(error)), {
        tries: 1,
        undo: (_, { saved }) => (undone.push(saved), end()),
      });
    await liveAndDie(code(hang), async (job, clock) => (await job.start(1), clock.advance(1)), world);
    await live(code(() => {}), async (job) => {
      await assertRejects(() => job.result(), Rejection, error instanceof Rejection ? "Bad page" : "failed");
      assertEquals([...undone, (await job.history())!.entries[0]!.saved], Array(3).fill({ page: 1 }));
    }, world);
  }
});

test("a timeout of a call or a workflow ends the retries of a child, which is undone in order", async () => {
  for (const [ofCall, ofKind] of [[5_000, undefined], [undefined, 5_000]]) {
    const log: string[] = [];
    await live((_, { call }) => call(Kids, "k", 1, { timeout: ofCall }), async (job, clock, entities) => {
      entities.host(Kids, async (_, { step }) => {
        await step("first", () => 1, { undo: () => log.push("undo first") });
        await step("failing", fail, { backoff: () => DAY, undo: () => log.push("undo failing") });
      });
      await job.start(1);
      await clock.advance(6_000);
      assertEquals([(await job.status()).kind, log], ["undone", ["undo failing", "undo first"]]);
    }, { options: { timeout: ofKind } });
  }
});

test("a timeout lets the running try end, and begins no other", async () => {
  const [world, log] = [newWorld(), [] as string[]];
  const code: Code = (_, { step }) =>
    step("slow", async () => (await delay(world.clock, 9_000), log.push("try"), fail()), {
      undo: () => log.push("undo"),
    });
  await live(code, async (job, clock) => (await job.start(1), clock.advance(HOUR)), {
    ...world,
    options: { timeout: 5_000 },
  });
  assertEquals(log, ["try", "undo"]);
});

test("after downtime, a sleep that was due before the timeout ends first, but no step begins", async () => {
  for (const hasStep of [false, true]) {
    const world = { ...newWorld(), options: { timeout: 5_000 } };
    let ran = 0;
    const code: Code = async (_, { sleep, step }) => (await sleep(1_000), hasStep && step("late", () => ran++));
    await live(code, async (job, clock) => (await job.start(1), clock.advance(10)), world);
    await world.clock.advance(MINUTE);
    const { kind } = await live(code, async (job, clock) => (await clock.advance(10), job.status()), world);
    assertEquals([kind, ran], [hasStep ? "undone" : "done", 0]);
  }
});

test("scheduled runs that fail, or that their queue skips, are reported", async () => {
  const failures: UnobservedFailure[] = [];
  await live((_, { sleep }) => sleep(MINUTE), async (_, clock, entities) => {
    await clock.advance(HOUR + 1);
    const hourly = entities.schedule(Jobs, "hourly");
    await hourly.set({ cron: "@hourly", busy: "allow" });
    await hourly.backfill(0, HOUR);
    await clock.advance(MINUTE);
    assertEquals((await hourly.status())!.skipped, 1);
  }, { failures, options: { timeout: 30, queue: { limit: 1, busy: "skip" } } });
  assertMatch(
    `${failures.map(({ error }) => error)}`,
    /has skipped its run .*run was undone: .*timed out after 30 ms$/,
  );
});

test("the rate holds for workflows that were held or paused, or whose kind was not hosted", async () => {
  for (const cause of ["held", "paused", "unhosted"]) {
    const world = { ...newWorld(), options: { queue: { rate: { count: 1, per: MINUTE } } } };
    const [keys, begun] = [["a", "b", "c", "d"], [] as number[]];
    const code: Code = (_, { step }) => step("s", () => void begun.push(world.clock.now()));
    await live(cause === "held" ? fail : code, async (_, clock, entities) => {
      for (const key of keys) await at(entities, key).start(1);
      if (cause === "paused") { for (const key of keys.slice(1)) await at(entities, key).pause(); }
      await clock.advance(cause === "unhosted" ? 1 : HOUR);
    }, world);
    if (cause === "unhosted") await withoutJobs(world);
    await live(code, async (_, clock, entities) => {
      for (const key of keys) await at(entities, key).resume();
      await clock.advance(HOUR);
    }, world);
    assertEquals([begun.length, begun.filter((time, n) => time - begun[n - 1]! < MINUTE)], [4, []], cause);
  }
});

async function withoutJobs({ store, clock }: ReturnType<typeof newWorld>): Promise<void> {
  await using system = new ActorSystem({ clock, onUnobservedFailure: () => {} });
  await using entities = await Entities.open(system, { store });
  entities.host(Kids, () => Promise.resolve());
  await clock.advance(HOUR);
}

test("the starts of an actor and the calls of a workflow reach a mutex in their order", async () => {
  const numbers = Array.from({ length: 8 }, (_, n) => n);
  const Starters = entity<{ type: "go" }>("starter");
  class Starter extends DurableActor<{ type: "go" }, null[]> {
    go(_: unknown, ctx: DurableContext<{ type: "go" }>): void {
      for (const n of numbers) ctx.start(Kids, `started ${n}`, n as never);
    }
  }
  let log: unknown[] = [];
  const host = (entities: Entities) => {
    entities.host(Starters, () => new Starter({} as never));
    entities.host(Kids, (n, { step }) => step("s", () => void log.push(n)), { queue: { groupLimit: 1 } });
  };
  const calls: Code = (_, { call }) => Promise.all(numbers.map((n) => call(Kids, `called ${n}`, n)));
  const check = async (entities: Entities, run: (work: Promise<unknown>) => Promise<unknown>) => {
    log = [];
    // Those that are loaded would overtake the others.
    await run(Promise.all(["started 5", "called 5"].map((key) => entities.at(Kids, key).status())));
    await run(entities.at(Starters, "s").send({ type: "go" }));
    await run(Promise.all(numbers.map((n) => entities.at(Kids, `started ${n}`).result())));
    await run(at(entities).start(1).then(() => at(entities).result()));
    assertEquals(log, [...numbers, ...numbers]);
  };
  await live(calls, (_, __, entities) => (host(entities), check(entities, (work) => work)), {
    store: new MemoryStore({ forgets: false }),
  });
  await using nodes = new Nodes(new MemoryStore({ forgets: false }));
  const start = (id: string) => nodes.start(id, (entities) => (host(entities), entities.host(Jobs, calls)));
  await start("a");
  await check(await start("b"), (work) => nodes.run(work));
});

test("a retry that changes nothing is no repair", async () => {
  await live((_, { sleep }) => sleep(DAY), async (job, clock, entities) => {
    await job.start(1);
    await clock.advance(1);
    const actions: string[] = [];
    (async () => {
      for await (const event of entities.events) if (event.kind === "repaired") actions.push(event.action);
    })();
    await job.retry();
    await job.pause();
    await clock.advance(1);
    assertEquals(actions, ["pause"]);
  });
});
