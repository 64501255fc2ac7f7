// A queue's dispatcher when its reads fail, its reports are lost, or another dispatcher has replaced it.

import { assert, assertEquals, assertLess } from "@std/assert";
import type { UnobservedFailure } from "../../../../mod.ts";
import { type Entities, MemoryStore, type QueueOptions } from "../../../../src/durable/mod.ts";
import type { Shard } from "../../../../src/durable/shard/shard.ts";
import { JobReporter } from "../../../../src/workflow/queue/job_reporter.ts";
import { QUEUE_AUDIT } from "../../../../src/workflow/queue/limits.ts";
import type { JobChange, JobReport } from "../../../../src/workflow/queue/messages.ts";
import { interceptedStore } from "../../../../src/testing/intercepted_store.ts";
import { ManualClock, SeededRandom } from "../../../../src/testing/spi.ts";
import { test } from "../../../support/pure.ts";
import { recordLog } from "../../../support/recorded_log.ts";
import { type Fault, FaultyStore } from "../../durable/faulty_store.ts";
import { Nodes } from "../../sharding/nodes.ts";
import { at, type Code, delay, Jobs, live, newWorld } from "../jobs.ts";
import { keysUpTo } from "./distant.ts";

/** Jobs that work, sleep and work again, and the most steps that ran at once. */
class Work {
  readonly ended: Set<string> = new Set();
  most = 0;
  #working = 0;
  readonly #clock: ManualClock;

  constructor(clock: ManualClock) {
    this.#clock = clock;
  }

  readonly code: Code = async (_, { key, step, sleep }) => {
    await step("first", () => this.#work());
    await sleep(50);
    await step("second", () => this.#work());
    await step("end", () => void this.ended.add(key));
  };

  async #work(): Promise<void> {
    this.most = Math.max(this.most, ++this.#working);
    await delay(this.#clock, 20);
    this.#working--;
  }
}

/** Each of these lets one step run at a time. */
const QUEUES: Record<string, QueueOptions<unknown>> = {
  concurrency: { concurrency: 1 },
  limit: { limit: 1 },
  groupConcurrency: { group: () => "all", groupConcurrency: 1 },
  groupLimit: { group: () => "all", groupLimit: 1 },
  busy: { group: String, groupLimit: 1, concurrency: 1, busy: "skip" },
};

for (const [name, queue] of Object.entries(QUEUES)) {
  test(`a queue with ${name} keeps its limit and drains although every report between nodes is lost`, async () => {
    using _quiet = recordLog();
    await using nodes = new Nodes(new MemoryStore({ shards: 4, forgets: false }));
    const work = new Work(nodes.clock);
    const host = (entities: Entities) => entities.host(Jobs, work.code, { queue });
    const entities = await nodes.start("a", host);
    await nodes.start("b", host);
    await nodes.clock.advance(10_000);
    let lost = 0;
    nodes.network.intercept = (request) => {
      if (request.type !== "operate" || request.operation.name !== "queue.report") return undefined;
      lost++;
      return { kind: "reply" };
    };
    const keys = keysUpTo(6);
    for (const key of keys) await nodes.run(at(entities, key).start(key));
    // A job reports its start, its sleep, its waking and its end.
    await nodes.clock.advance(4 * keys.length * QUEUE_AUDIT.everyMs);
    assert(lost > 0);
    assertEquals([work.ended.size, work.most], [keys.length, 1]);
  });

  test(`a queue with ${name} in one process drains although commits and reads fail`, async () => {
    using _quiet = recordLog();
    const [clock, random] = [new ManualClock(), new SeededRandom(1)];
    const store = new FaultyStore(new MemoryStore({ forgets: false }), clock, random);
    const faults: Fault[] = ["full", "refused", "lost before", "lost after", "late"];
    const work = new Work(clock);
    const keys = keysUpTo(20);
    await live(work.code, async (_, clock, entities) => {
      const started = Promise.all(keys.map((key) => at(entities, key).start(key)));
      await clock.advance(100);
      await started;
      store.fault = () => faults[Math.floor(random.next() * 4 * faults.length)];
      store.failsRead = () => random.next() < 0.1;
      await clock.advance(3_600_000);
      assertEquals([work.ended.size, work.most], [keys.length, 1]);
    }, { store, clock, options: { queue } });
  });
}

test("a lost report leads to an audit although the shard of an earlier report has moved away", async () => {
  const clock = new ManualClock();
  const audits: boolean[] = [];
  const operate = async (_queue: string, { needsAudit }: JobReport): Promise<void> => {
    await delay(clock, 100);
    if (audits.push(needsAudit) === 3) throw new Error("The report is lost");
  };
  const [moved, kept] = [0, 1].map(() => ({ clock, routes: { operate }, isOpen: true, nodes: { self: "a" } }));
  const capacity = { maxSteps: 1, runningSteps: 0, idleAttempts: 0, isClosing: false };
  const reporter = new JobReporter("job", { busy: "wait" }, () => capacity);
  for (const shard of [moved, kept]) reporter.opened(shard as unknown as Shard);
  await clock.advance(200);
  reporter.add(moved as unknown as Shard, { key: "a" } as JobChange);
  await clock.advance(50);
  reporter.closed(moved as unknown as Shard);
  reporter.add(kept as unknown as Shard, { key: "b" } as JobChange);
  await clock.advance(3 * QUEUE_AUDIT.everyMs);
  assertEquals(audits, [true, false, false, true]);
});

test("a queue reports that it cannot read its jobs, and continues when it can", async () => {
  using _quiet = recordLog();
  const store = new FaultyStore(new MemoryStore());
  const failures: UnobservedFailure[] = [];
  await live(() => Promise.resolve("done"), async (job, clock) => {
    store.failsRead = (method) => method.startsWith("job");
    await job.start(1);
    await clock.advance(1_000);
    assert(failures.some(({ error }) => `${error}`.includes("The scan for jobs failed")));
    store.failsRead = () => false;
    await clock.advance(60_000);
    assertEquals((await job.status()).kind, "done");
  }, { store, failures, options: { queue: { limit: 1 } } });
});

test("a grant of a replaced dispatcher begins no job", async () => {
  using _quiet = recordLog();
  const { store: inner, clock } = newWorld();
  const began: string[] = [];
  const terms = new Set<string>();
  let isReplaced = false;
  // The store gets another term than the first dispatcher has, as if a second one had begun.
  const store = interceptedStore(inner, {
    commit(commit, batch) {
      if (batch.terms !== undefined && !isReplaced) {
        isReplaced = true;
        batch.terms = batch.terms.map((term) => ({ ...term, id: "another" }));
      }
      for (const { id } of batch.grants ?? []) terms.add(id);
      return commit();
    },
  });
  await live((_, { key, step }) => step("work", () => void began.push(`${key} in term ${terms.size}`)), async (job) => {
    await job.start(1);
    await clock.advance(60_000);
    assertEquals([began, (await job.status()).kind], [["a in term 2"], "done"]);
  }, { store, clock, options: { queue: { limit: 1 } } });
});

for (const name of ["rate", "groupRate"]) {
  test(`a ${name} whose period is no whole number of milliseconds keeps its pace`, async () => {
    const { store: inner, clock } = newWorld();
    let commits = 0;
    const store = interceptedStore(inner, { commit: (commit) => (commits++, commit()) });
    const began: number[] = [];
    await live((_, { step }) => step("work", () => void began.push(clock.now())), async (_, clock, entities) => {
      for (const key of keysUpTo(4)) await at(entities, key).start(key);
      await clock.advance(1_010);
      assertEquals(began.length, 4);
      assertLess(commits, 40);
    }, { store, clock, options: { queue: { group: () => "all", [name]: { count: 1, per: 1_000 / 3 } } } });
  });
}
