// Early tells save commits, and nothing follows from one whose sender's turn is not stored.

import { assert, assertEquals, assertLess } from "@std/assert";
import { Rejection } from "../../../../mod.ts";
import { mayBeEarly } from "../../../../src/durable/host/early_tells.ts";
import { Outbox } from "../../../../src/durable/host/outbox.ts";
import { type Entities, MemoryStore, type QueueOptions } from "../../../../src/durable/mod.ts";
import type { Batch } from "../../../../src/durable/store/batch.ts";
import type { MemoryShard } from "../../../../src/durable/store/memory/shard.ts";
import { shardOf } from "../../../../src/durable/store/shard_of.ts";
import { interceptedStore, type Interceptor } from "../../../../src/testing/intercepted_store.ts";
import { ManualClock, SeededRandom } from "../../../../src/testing/mod.ts";
import { sharedStoreOf, turn } from "../engines.ts";
import { Nodes } from "../sharding/nodes.ts";
import { at, type Code, delay, Jobs, live, test } from "../workflow/jobs.ts";

const endsJob = ({ actors }: Batch, key: string) => actors.get(`job/${key}`)?.run?.status === "done";

/** Its store refuses the end of one workflow. */
function worldWithoutEndOf(key: string) {
  const clock = new ManualClock();
  let isMended = false;
  const store = interceptedStore(new MemoryStore({ forgets: false }), {
    async commit(commit, batch) {
      if (isMended || !endsJob(batch, key)) return await commit();
      // All receivers have time to act on their tells.
      await delay(clock, 100);
      return { kind: "refused", error: new Error("As planned") };
    },
  });
  const ran: string[] = [];
  /** What has run until the store is mended, and what runs then. */
  const mend = async () => {
    const before = ran.splice(0);
    isMended = true;
    await clock.advance(20_000);
    return [before, [...new Set(ran)]];
  };
  return { store, clock, ran, mend };
}

/** A node on a shared store. Each job takes as many ms as its input says. */
async function startNode(queue: QueueOptions<unknown>, interceptor: Interceptor) {
  const memory = new MemoryStore({ forgets: false, shards: 4 });
  const nodes = new Nodes(interceptedStore(memory, interceptor));
  const ran: string[] = [];
  const code: Code = (ms, { key, step }) => step("work", () => (ran.push(key), delay(nodes.clock, ms as number)));
  const entities = await nodes.start("a", (entities) => entities.host(Jobs, code, { queue }));
  await nodes.clock.advance(3_000);
  await nodes.run(runAll(entities, keysOf("first", 8)));
  ran.length = 0;
  return Object.assign(nodes, { entities, ran, shared: sharedStoreOf(memory) });
}

const keysOf = (prefix: string, length: number) => Array.from({ length }, (_, n) => `${prefix}-${n}`);
const keyIn = (shard: number) => keysOf("key", 100).find((key) => shardOf(key, 4) === shard)!;
const runAll = (entities: Entities, keys: string[]) =>
  Promise.all(keys.map((key) => at(entities, key).start(20).then(() => at(entities, key).result())));

Deno.test("only the listed tells to queues and workflows of this process are early", () => {
  const kinds = new Map([["cinema.queue", { isBuiltIn: true }], ["room", { isBuiltIn: false }]]);
  const here = () => ({ kinds, workflows: new Map([["job", {}]]) });
  const isEarly = (type: string, target: string) => mayBeEarly({ type, target, text: "" }, here);
  assertEquals([isEarly("join", "cinema.queue/job"), isEarly("workflowEnded", "job/a")], [true, true]);
  assertEquals([isEarly("join", "room/a"), isEarly("workflowEnded", "room/a")], [false, false]);
  assertEquals([isEarly("start", "job/a"), isEarly("call", "job/a")], [false, false]);
  assert(!mayBeEarly({ type: "join", target: "cinema.queue/job", text: "" }, () => undefined));
});

test("an early tell overtakes none that is unread, waits for its commit or was recalled", async () => {
  const clock = new ManualClock();
  const sent: string[] = [];
  const outbox = new Outbox({
    clock,
    timers: clock as never,
    store: { tells: () => Promise.resolve([]) },
    shard: undefined,
    busy: undefined,
    probe: undefined,
    emit: () => {},
    isHosted: () => true,
    mayBeEarly: ({ text }) => text !== "plain",
    deliver: ({ text }) => Promise.resolve(sent.push(text)),
  });
  const tell = (text: string) => {
    const sending = turn("job/a", { tells: [{ target: "job/b", text }] });
    outbox.expect(sending);
    return sending;
  };
  outbox.restart();
  outbox.withdraw(tell("during a scan"));
  await clock.settle();
  [tell("plain"), tell("second")].forEach((stored, n) => outbox.add(stored, 1 + n));
  const recalled = tell("recalled");
  outbox.recall();
  [recalled, tell("last")].forEach((stored, n) => outbox.add(stored, 3 + n));
  assertEquals(sent, ["plain", "second", "recalled", "recalled", "last"]);
});

test("a parent does not continue with a result that its child cannot store", async () => {
  const world = worldWithoutEndOf("child");
  const code: Code = async (_, { key, call, step }) => {
    if (key === "a") await call(Jobs, "child", 0);
    await step("work", () => (world.ran.push(key), delay(world.clock, 100)));
  };
  await live(code, async (job, clock) => {
    await Promise.all([job.start(0), clock.advance(5_000)]);
    assertEquals(await world.mend(), [["child"], ["a"]]);
  }, world);
});

for (const next of ["job", "fork"]) {
  test(`a ${next} does not get the slot of a job that cannot store its end`, async () => {
    const world = worldWithoutEndOf("holder");
    const code: Code = async (_, { key, step }) => {
      await Promise.all([
        step("slow", async () => {
          world.ran.push(key);
          await delay(world.clock, 2_000);
          // The fork then has this step in its history, and need not ask for it.
          if (key === "a") throw new Rejection("As planned");
        }),
        step("first", () => {}).then(() => step("second", () => {})),
      ]);
    };
    await live(code, async (job, clock, entities) => {
      await Promise.all([job.start(0), clock.advance(3_000)]);
      await Promise.all([at(entities, "holder").start(0), clock.advance(500)]);
      const started = next === "fork" ? job.fork("next", { from: "slow" }) : at(entities, "next").start(0);
      await Promise.all([started, clock.advance(5_000)]);
      assertEquals(await world.mend(), [["a", "holder"], ["next"]]);
    }, { ...world, options: { queue: { limit: 1 } } });
  });
}

test("under a concurrency, a job does not return to work while another cannot store its end", async () => {
  const world = worldWithoutEndOf("holder");
  const code: Code = async (_, { key, step, sleep }) => {
    if (key === "a") await sleep(1_000);
    await step("work", () => (world.ran.push(key), delay(world.clock, 2_000)));
  };
  await live(code, async (job, clock, entities) => {
    await Promise.all([job.start(0), clock.advance(500)]);
    await Promise.all([at(entities, "holder").start(0), clock.advance(5_000)]);
    assertEquals(await world.mend(), [["holder"], ["a"]]);
  }, { ...world, options: { queue: { concurrency: 1 } } });
});

for (const option of ["limit", "concurrency"]) {
  test(`a slot of a ${option} passes between shards without a stored tell`, async () => {
    let rows = 0;
    await using node = await startNode({ [option]: 1 }, {
      commit: (commit, batch) => commit().finally(() => rows += [...batch.tells].length),
    });
    await node.run(at(node.entities).start(1_000));
    const done = runAll(node.entities, keysOf("job", 10));
    await node.clock.advance(500);
    rows = 0;
    await node.run(done);
    // Without early tells there are 21. The queue has to read some of its rows, and misses a commit then.
    assertLess(rows, 5);
  });
}

for (
  const [whose, kind, index] of [["holder", "job", 0], ["queue", "cinema.queue", shardOf("job", 4)], [
    "next job",
    "job",
    1,
  ]] as const
) {
  test(`a slot is neither lost nor doubled when the shard of the ${whose} is fenced in a joint commit`, async () => {
    const joint: string[] = [];
    await using node = await startNode({ limit: 1 }, {
      commit: (commit, batch) => commit().then((result) => (batch.isJoined && joint.push(result.kind), result)),
    });
    const jobs = [0, 1].map((shard) => at(node.entities, keyIn(shard)));
    for (const job of jobs) await node.run(job.start(100));
    await node.clock.advance(30);
    joint.length = 0;
    await (node.shared.shard(kind, index) as unknown as MemoryShard).claim();
    await node.clock.advance(20_000);
    assertEquals(joint.slice(0, 3), ["apart", "apart", "apart"]);
    for (const job of jobs) assertEquals((await node.run(job.status())).kind, "done");
    assertEquals(node.ran.indexOf(keyIn(1)), node.ran.length - 1);
    assertEquals((await node.run(node.entities.queue(Jobs))).running, 0);
  });
}

test("a shard that cannot settle its commit does not stop the queue, and gives its slot back later", async () => {
  const settling = Promise.withResolvers<void>();
  let isStuck = true;
  await using node = await startNode({ limit: 2 }, {
    commit: (commit, batch) =>
      isStuck && endsJob(batch, keyIn(0)) ? Promise.resolve({ kind: "unknown", error: new Error("Lost") }) : commit(),
    call: (call, method) => method === "settle" ? settling.promise.then(call) : call(),
  });
  const running = async () => (await node.run(node.entities.queue(Jobs))).running;
  await node.run(at(node.entities, keyIn(0)).start(20));
  await node.clock.advance(100);
  await node.run(runAll(node.entities, [1, 2, 3].map(keyIn)), 500);
  await node.clock.advance(100);
  assertEquals(await running(), 1);
  isStuck = false;
  settling.resolve();
  await node.clock.advance(100);
  assertEquals(await running(), 0);
});

test("a commit that reaches the store after its gate has given it up takes no further turns", async () => {
  let late: Batch | undefined;
  await using node = await startNode({ limit: 2 }, {
    commit(commit, batch) {
      if (late !== undefined || !endsJob(batch, "a")) return commit();
      late = batch;
      return Promise.resolve({ kind: "unknown", error: new Error("Lost") });
    },
  });
  await node.run(runAll(node.entities, ["a"]));
  assertEquals(late!.source, undefined);
});

test("a queue on a shared store keeps its limit and its jobs while commits are refused, lost or late", async () => {
  for (let seed = 1; seed <= (Deno.args.includes("--long") ? 40 : 2); seed++) {
    const [clock, random] = [new ManualClock(1_000), new SeededRandom(seed)];
    const error = new Error("As planned");
    let joined = 0;
    const store = interceptedStore(new MemoryStore({ forgets: false, shards: 4 }), {
      async commit(commit, batch) {
        const fault = batch.isCheck ? undefined : ["refused", "failed", "late", "lost"][Math.floor(random.next() * 50)];
        if (fault === "refused" || fault === "failed") return { kind: fault, error };
        if (fault === "late") clock.schedule(random.next() * 10, commit);
        const result = fault === "late" ? undefined : await commit();
        if (batch.isJoined) joined++;
        return fault === undefined ? result! : { kind: "unknown", error };
      },
    });
    await using nodes = new Nodes(store, clock);
    const seen = { working: 0, most: 0, steps: 0 };
    const work = async () => {
      seen.steps++;
      seen.most = Math.max(seen.most, ++seen.working);
      await delay(clock, 100 + 100 * random.next());
      seen.working--;
    };
    const code: Code = async (_, { key, step, call }) => {
      await step("first", work);
      if (!key.endsWith("child")) await call(Jobs, `${key}-child`, 0).then(() => step("second", work));
    };
    const queue = seed % 2 === 0 ? { limit: 3 } : { concurrency: 3 };
    const entities = await nodes.start("a", (entities) => entities.host(Jobs, code, { queue }));
    const start = (key: string): Promise<unknown> => at(entities, key).start(0).catch(() => start(key));
    await Promise.all([...keysOf("job", 12).map(start), clock.advance(60_000)]);
    const { running, waiting } = await nodes.run(entities.queue(Jobs));
    assertEquals({ ...seen, running, waiting }, { working: 0, most: 3, steps: 36, running: 0, waiting: 0 }, `${seed}`);
    assertLess(0, joined);
  }
});
