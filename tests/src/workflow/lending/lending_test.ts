// An idle worker runs a job of a queue whose shard is tied to a busy one. In virtual time.

import { assert, assertEquals, assertGreaterOrEqual, assertLess, assertNotEquals } from "@std/assert";
import { Rejection } from "../../../../mod.ts";
import { SeededRandom } from "../../../../src/testing/seeded_random.ts";
import { recordLog } from "../../../support/recorded_log.ts";
import { Jobs, upTo } from "../../sharding/simulated_workers.ts";
import { type Code, Fleet } from "./fleet.ts";

/** Three workers, and a job that has begun on a borrower. `other` is the third worker. */
async function withLentJob(code?: Code, ms = 5_000, longMs = 600_000, { maxSteps = 1, forgets = true } = {}) {
  const sim = await new Fleet(code, { maxSteps, forgets }).open("a", "b", "c");
  const { key, owner } = await sim.behindLongJob({ ms }, longMs, maxSteps);
  await sim.until(() => sim.works.length > 0, 500);
  const borrower = sim.works[0]!.host;
  assertNotEquals(borrower, owner);
  const other = ["a", "b", "c"].find((host) => host !== owner && host !== borrower)!;
  const ends = () => sim.works.map(({ step, end }) => `${step} ${end}`);
  return { sim, key, owner, borrower, other, job: sim.job(key, other), ends };
}

const twoSteps: Code = async ({ step }, { work }, { ms }) => {
  for (const name of ["one", "two"]) {
    await step(name, ({ signal }) => work(name, ms, signal), { undo: () => work(`undo ${name}`, 10) });
  }
};

Deno.test("among short and long jobs on few shards, none waits half a second beside an idle worker", async () => {
  using log = recordLog();
  const sim = await new Fleet().open("a", "b", "c", "d");
  const random = new SeededRandom(7);
  const starts = new Map<string, number>();
  for (const n of upTo(40)) {
    await sim.advance(600 + 400 * random.next());
    starts.set(`special-${n}`, sim.now);
    await sim.begin([`special-${n}`], { ms: n % 12 === 1 ? 15_000 : 500 });
  }
  await sim.finish([...starts.keys()], 20_000);
  assertEquals([sim.works.length, log.records], [40, []]);
  assertLess(Math.max(...sim.works.map(({ key, at }) => at - starts.get(key)!)), 500);
});

Deno.test("a lent job gets its messages, keeps its worker through short waits, and returns in a long one", async () => {
  using log = recordLog();
  const { sim, key, owner, borrower, job } = await withLentJob(
    async ({ step, receive, sleep }, { work }) => {
      const hosts = [await step("one", () => work("one", 100))];
      await receive("go");
      await sleep(10_000);
      hosts.push(await step("two", () => work("two", 100)));
      await sleep(120_000);
      return [...hosts, await step("three", () => work("three", 100))];
    },
    0,
    60_000,
  );
  await sim.advance(3_000);
  assertEquals((await sim.run(job.status())).kind, "running");
  await sim.run(job.send({ type: "go" } as never));
  await sim.run(job.result(), 140_000);
  assertEquals([sim.results.get(key), log.records], [[borrower, borrower, owner], []]);
});

Deno.test("a message that arrives as one step ends does not cut another step off from the code", async () => {
  for (const earlyMs of upTo(6)) {
    const { sim, job } = await withLentJob(
      async ({ step, receive }, { work }) => {
        const received = receive("go");
        const waiting = step("wait", () => received.then(() => {}));
        await step("quick", () => work("quick", 1_000));
        await Promise.all([waiting, received]);
      },
      0,
      undefined,
      { maxSteps: 2 },
    );
    await sim.advance(sim.works[0]!.at + 1_000 - 2 * earlyMs - sim.now);
    await sim.run(job.send({ type: "go" } as never));
    await sim.run(job.result(), 1_000);
  }
});

Deno.test("a lent job with a long history is not replayed after each short wait", async () => {
  let replays = 0;
  const { sim, job } = await withLentJob(
    async ({ step, sleep }, { work }) => {
      replays++;
      await step("first", () => work("first", 100));
      for (const _ of upTo(100)) await sleep(100);
    },
    0,
    undefined,
    { forgets: false },
  );
  await sim.run(job.result(), 30_000);
  assertLess(replays, 50);
});

Deno.test("a lent job is cancelled, and undone on its borrower", async () => {
  const { sim, borrower, job, ends } = await withLentJob(twoSteps);
  await sim.run(job.cancel());
  await sim.advance(6_000);
  assertEquals([ends(), (await sim.run(job.status())).kind], [["one done", "undo one done"], "undone"]);
  assert(sim.works.every(({ host }) => host === borrower));
});

Deno.test("pause, retry, skip and terminate reach the run of a lent job", async () => {
  using _ = recordLog();
  const { sim, job, ends } = await withLentJob(twoSteps);
  assertEquals(await sim.run(job.retry()), true);
  await sim.advance(1_000);
  assertEquals(ends(), ["one aborted", "one undefined"]);
  await sim.run(job.pause());
  assertEquals(await sim.run(job.skip("one")), true);
  await sim.advance(10_000);
  assertEquals(ends(), ["one aborted", "one aborted"]);
  await sim.run(job.resume());
  await sim.advance(1_000);
  assertEquals(await sim.run(job.terminate("enough")), true);
  assertEquals(ends().slice(2), ["two aborted"]);
});

Deno.test("skip() with a Rejection reaches the run of a lent job", async () => {
  using _ = recordLog();
  const { sim, job, ends } = await withLentJob(twoSteps);
  assertEquals(await sim.run(job.skip("one", new Rejection("No"))), true);
  await sim.advance(1_000);
  assertEquals({ ends: ends(), kind: (await sim.run(job.status())).kind }, { ends: ["one aborted"], kind: "undone" });
});

Deno.test("a lent job retries, saves its progress, writes output, begins again and fails", async () => {
  using _ = recordLog();
  const { sim, job } = await withLentJob(async ({ step, again }, { work }, { ms }) => {
    await step("flaky", async ({ saved, save, output }) => {
      await work("flaky", 100);
      if (saved === undefined) throw await save(1).then(() => new Error("Not yet"));
      await output.getWriter().write(ms);
    });
    if (ms > 0) return again({ ms: 0 });
    throw new Rejection("No");
  });
  const chunks = Array.fromAsync(job.output()).catch(() => []);
  assertEquals(await sim.run(job.result().catch(({ message }) => message), 10_000), "No");
  await sim.run(chunks);
  assertEquals(new Set(sim.works.map(({ host }) => host)).size, 1);
  assertEquals(sim.works.length, 4);
});

Deno.test("a lent job's step runs once, although its owner is killed", async () => {
  using _ = recordLog();
  const { sim, owner, borrower, job, ends } = await withLentJob(twoSteps, 20_000);
  sim.kill(owner);
  await sim.run(job.result(), 60_000);
  assertEquals([ends(), sim.works[1]!.host], [["one done", "two done"], borrower]);
});

Deno.test("a lent job continues elsewhere when its borrower is killed", async () => {
  using _ = recordLog();
  const { sim, borrower, other, job, ends } = await withLentJob(twoSteps);
  sim.kill(borrower);
  await sim.run(job.result(), 60_000);
  assertEquals([ends(), sim.works[1]!.host], [["one killed", "one done", "two done"], other]);
});

for (const who of [["borrower"], ["owner"], ["owner", "borrower", "other"]] as const) {
  Deno.test(`a lent job repeats no step if these close: ${who.join(", ")}`, async () => {
    using _ = recordLog();
    const { sim, key, ends, ...hosts } = await withLentJob(twoSteps, 4_000, 2_000);
    await sim.run(Promise.all(who.map((role) => sim.entities.get(hosts[role])!.close({ timeout: 9_000 }))), 10_000);
    if (who.length === 3) {
      for (const role of who) sim.kill(hosts[role]);
      await sim.join("a");
    }
    await sim.finish([key], 60_000, who.length === 3 ? "a" : hosts.other);
    assertEquals(ends(), ["one done", "two done"]);
  });
}

Deno.test("a borrower that is cut off from the owner keeps its result, and begins no further attempt", async () => {
  using _ = recordLog();
  const { sim, owner, borrower, job, ends } = await withLentJob(async ({ step }, { work }) => {
    await step("one", async () => {
      await work("one", 100);
      throw new Error("Not yet");
    }, { backoff: () => 5_000, tries: 2 });
  });
  await sim.advance(500);
  const fault = sim.partition([owner], [borrower]);
  await sim.run(job.pause());
  await sim.advance(8_000);
  fault.heal();
  await sim.advance(20_000);
  assertEquals(ends(), ["one done"]);
  const resumedAt = sim.now;
  await sim.run(job.resume());
  await sim.advance(2_000);
  assertGreaterOrEqual(sim.works[1]!.at, resumedAt);
});

Deno.test("a visit that a partition has delayed lets no step of a paused job begin", async () => {
  using _ = recordLog();
  const { sim, owner, borrower, job, ends } = await withLentJob(async ({ step, sleep }, { work }) => {
    await step("one", () => work("one", 100));
    await sleep(1_000);
    await step("two", () => work("two", 100));
  });
  await sim.advance(200);
  // The second step waits for the permit of one of these.
  await sim.begin(["busy-1", "busy-2"], { ms: 5_500 });
  await sim.advance(1_500);
  const fault = sim.partition([owner], [borrower]);
  await sim.advance(1_100);
  await sim.run(job.pause());
  await sim.advance(4_000);
  fault.heal();
  await sim.advance(5_000);
  assertEquals(ends(), ["one done"]);
  await sim.run(job.resume());
  await sim.run(job.result(), 2_000);
});

Deno.test("a lent job that asks for more than a frame can carry returns, and repeats no step", async () => {
  using _ = recordLog();
  const { sim, job, ends } = await withLentJob(
    async ({ step, start }, { work }) => {
      const slow = step("slow", () => work("slow", 3_000));
      await step("quick", () => work("quick", 100));
      const input = { ms: 1, text: "語".repeat(1_000_000) };
      await Promise.all([slow, ...upTo(6).map((n) => start(Jobs, `child-${n}`, input))]);
    },
    0,
    undefined,
    { maxSteps: 2, forgets: false },
  );
  await sim.run(job.result(), 10_000);
  assertEquals(ends(), ["slow done", "quick done"]);
});

const shipsAndFails: Code = async ({ step }, { work }) => {
  await step("charge", () => work("charge", 1_000), { undo: () => work("refund", 10) });
  await step("ship", () => work("ship", 5_000), { irreversible: true });
  await step("notify", () => work("notify", 10));
  throw new Rejection("No");
};

Deno.test("a lent job refuses a cancel in an irreversible step, and keeps the earlier steps", async () => {
  using _log = recordLog();
  const { sim, job, ends } = await withLentJob(shipsAndFails);
  await sim.advance(2_000);
  const isCancelled = await sim.run(job.cancel());
  await sim.advance(10_000);
  assertEquals(
    { isCancelled, ends: ends() },
    { isCancelled: false, ends: ["charge done", "ship done", "notify done"] },
  );
});
