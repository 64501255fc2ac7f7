// Queues and timeouts of workflows: what they admit and when, through kills, deployments and bad input.

import { assert, assertEquals, assertRejects, assertStringIncludes, assertThrows } from "@std/assert";
import { ActorSystem } from "../../../../mod.ts";
import { Entities, MemoryStore, workflow } from "../../../../src/durable/mod.ts";
import { ManualClock, SeededRandom } from "../../../../src/testing/spi.ts";
import { AuditedStore, killEverywhere } from "../../../support/audited.ts";
import { test } from "../../../support/pure.ts";
import { Nodes } from "../../sharding/nodes.ts";
import { at, Jobs, live } from "../jobs.ts";
import { heavyTest, isLong } from "../../../support/long.ts";
import { alarmOf, HOUR, sample } from "../stories.ts";
import { byTask, type Options, outcomesOf, Record, startAll, type Task, Tasks } from "./tasks.ts";

const [MINUTE, WEEK] = [60_000, 604_800_000];

/** Runs tasks to their end, with kills, and gives `check` the record and their outcomes. No slot may stay taken. */
async function story(
  options: Options,
  tasks: { [key: string]: Task },
  check: (record: Record, outcomes: string[]) => void,
  meanwhile?: (entities: Entities, until: (hours: number) => Promise<void>) => Promise<unknown>,
): Promise<void> {
  let [record, outcomes, last] = [new Record(), [""], undefined as unknown];
  await killEverywhere({
    before: () => record = new Record(),
    run: async (entities) => {
      record.host(entities, options);
      const until = alarmOf(entities);
      await startAll(entities, tasks);
      await meanwhile?.(entities, until);
      outcomes = await outcomesOf(entities, Object.keys(tasks));
      await until(24);
      const { running, waiting, groups, runningKeys } = await entities.queue(Tasks);
      last = { running, waiting, groups, runningKeys };
    },
    after: () => {
      check(record, outcomes);
      assertEquals(last, { running: 0, waiting: 0, groups: [], runningKeys: [] });
    },
  }, sample());
}
const Pauses = workflow<null>("pause");

/** A store that outlives its processes. */
class World {
  readonly clock = new ManualClock(1_000);
  readonly record = new Record();
  readonly store: MemoryStore;

  constructor(forgets = true) {
    this.store = new AuditedStore({ forgets });
  }

  /** One life of a process. */
  async live(options: Options, act: (entities: Entities) => Promise<unknown>): Promise<void> {
    await using system = new ActorSystem({ clock: this.clock, onUnobservedFailure: () => {} });
    await using entities = await Entities.open(system, { store: this.store });
    this.record.host(entities, options);
    await this.clock.settle();
    await act(entities);
    await this.clock.settle();
  }
}

const same = (count: number, task: Task): { [key: string]: Task } =>
  Object.fromEntries(Array.from({ length: count }, (_, n) => [`t${n}`, task]));

test("a queue runs no more than its limit, in the order of the starts", () =>
  story({ queue: { limit: 2 } }, same(5, { ms: MINUTE }), ({ most, order }) => {
    assertEquals([most, order], [2, "t0 t1 t2 t3 t4"]);
  }));

test("queue groups are served round-robin, and a lower priority number goes first", async () => {
  const [a, b] = [{ group: "a", ms: MINUTE }, { group: "b", ms: MINUTE }];
  const tasks = { a1: a, a2: a, a3: a, late: { ...b, priority: 0.5 }, b1: b, b2: b, urgent: { ...a, priority: -1 } };
  const world = new World();
  await world.live(byTask({ limit: 1 }), async (entities) => {
    await startAll(entities, tasks);
    await world.clock.advance(HOUR);
  });
  assertEquals(world.record.order, "a1 urgent b1 a2 b2 a3 late");
  // After a restart, the groups begin a new round.
  await story(byTask({ limit: 1 }), tasks, ({ order }) => {
    assertEquals(
      [order.replaceAll(/ b\d/g, ""), order.replaceAll(/a\d /g, "")],
      ["a1 urgent a2 a3 late", "urgent b1 b2 late"],
    );
  });
});

test("a groupLimit of 1 is a mutex that holds up no other group", () => {
  const [a, b] = [{ group: "a", ms: MINUTE }, { group: "b", ms: 10 * MINUTE }];
  return story(byTask({ groupLimit: 1 }), { a1: a, a2: a, a3: a, b1: b }, ({ order, mostInGroup }) => {
    assertEquals([order, mostInGroup], ["a1 b1 a2 a3", 1]);
  });
});

test("a workflow whose group is busy is skipped, with the reason", () => {
  const tasks = { a1: { group: "a", ms: MINUTE }, a2: { group: "a", ms: 1 }, b1: { group: "b", ms: 1 } };
  return story(byTask({ groupLimit: 1, busy: "skip" }), tasks, ({ order }, outcomes) => {
    assertEquals([order, outcomes], ["a1 b1", ["a1", "The workflow was skipped, because its group is busy", "b1"]]);
  });
});

test("with busy: replace, a workflow cancels the running one of its group and starts once that is undone", () =>
  story(byTask({ groupLimit: 1, busy: "replace" }), { a: {}, b: {}, c: { ms: 1 } }, ({ most, working }, outcomes) => {
    assertEquals(outcomes, ['The workflow was replaced by "b"', 'The workflow was replaced by "c"', "c"]);
    assertEquals([most, working.size], [1, 0]);
  }));

test("busy: replace ends the retries of a workflow and its child, but not of a step whose undo needs a result", async () => {
  let [undone, outcomes] = [new Set<unknown>(), [] as unknown[]];
  await killEverywhere({
    before: () => undone = new Set(),
    run: async (entities) => {
      entities.host(Jobs, async (_, { key, step, call }) => {
        if (key === "new") return [...undone];
        await Promise.all([
          step("fail", () => Promise.reject(new Error("Down")), { backoff: () => 999 * HOUR }),
          key === "old" ? call(Jobs, "child", null) : step("book", ({ attempt }) => {
            return attempt === 1 ? Promise.reject(new Error("Down")) : "ticket";
          }, { backoff: () => 30_000, undo: (ticket) => undone.add(ticket) }),
        ]);
        return undefined;
      }, { queue: { groupLimit: 1, busy: "replace" } });
      await at(entities, "old").start(null);
      await alarmOf(entities)(1);
      await at(entities, "new").start(null);
      outcomes = [await at(entities, "new").result({ timeout: 2 * HOUR }), (await at(entities, "old").status()).error];
    },
    after: () => assertEquals(outcomes, [["ticket"], 'The workflow was replaced by "new"']),
  }, sample());
});

test("busy: replace also ends the retries of a workflow that was already cancelled", async () => {
  await live(async (n, { step, call }) => {
    if (n === 1) await call(Jobs, "child", 2);
    if (n === 2) await step("fail", () => Promise.reject(new Error("Down")));
  }, async (job, clock, entities) => {
    await job.start(1).then(() => clock.advance(1));
    await job.cancel().then(() => clock.advance(1));
    await at(entities, "new").start(3).then(() => clock.advance(1));
    assertEquals([(await job.status()).kind, (await at(entities, "new").status()).kind], ["undone", "done"]);
  }, { options: { queue: { groupLimit: 1, busy: "replace" } } });
});

test("a waiting workflow takes messages, and can be cancelled or terminated without ever running", () =>
  story({ queue: { limit: 1 } }, { a: { ms: MINUTE }, b: {}, c: {}, d: {} }, ({ order }, outcomes) => {
    assertEquals([order, outcomes], ["a d", ["a", "No", "Never", "d"]]);
  }, async (entities) => {
    assertEquals(await entities.at(Tasks, "b").start({}), false);
    await entities.at(Tasks, "b").cancel("No");
    await entities.at(Tasks, "c").terminate("Never");
    await entities.at(Tasks, "d").send({ type: "go" });
  }));

test("a timeout cancels a workflow, and counts from its admission", () =>
  story({ queue: { limit: 1 }, timeout: 2 * MINUTE }, { a: {}, b: { ms: MINUTE } }, ({ most }, outcomes) => {
    assertEquals([most, outcomes], [1, ["The workflow has timed out after 120000 ms", "b"]]);
  }));

test("parents that fill the queue share their slots with one descendant at a time", () => {
  const leaf = { ms: MINUTE };
  const tree = { ms: 1, children: [leaf, { ms: 1, children: [leaf] }] };
  return story({ queue: { limit: 1 } }, { a: tree, b: leaf }, ({ most, order }) => {
    assertEquals([most, order], [1, "a.0 a.1.0 a.1 a b"]);
  });
});

test("a child that shares a slot obeys its own groupLimit, unless an ancestor holds that group's slot", () => {
  const child = { group: "y", ms: 1, children: [{ group: "x", ms: 1 }] };
  const tasks = { y: { group: "y", ms: MINUTE }, x: { group: "x", ms: 1, children: [child] } };
  const options = byTask({ limit: 2, groupLimit: 1, busy: "wait" });
  return story(options, tasks, ({ order, mostInGroup }) => assertEquals([order, mostInGroup], ["y x.0.0 x.0 x", 1]));
});

test("a child does not replace its parent, and is not skipped because of it", async () => {
  for (const busy of ["skip", "replace"] as const) {
    const tasks = { a: { ms: 1, children: [{ ms: 1 }, { ms: 1 }] } };
    await story(byTask({ groupLimit: 1, busy }), tasks, ({ order }) => assertEquals(order, "a.0 a.1 a"));
  }
});

test("a parent shares its slot with a child that was already queued before call()", () => {
  const tasks = { first: { ms: MINUTE }, a: { ms: 1, children: [{ ms: 1 }] }, "a.0": { ms: 1 } };
  return story({ queue: { limit: 1 } }, tasks, ({ order }) => assertEquals(order, "first a.0 a"));
});

test("a queue slot is shared with a descendant via another kind of workflow, and is kept across again()", async () => {
  const [Loops, Relays] = [workflow<number>("loop"), workflow<null>("relay")];
  let seen = new Set<string>();
  await killEverywhere({
    before: () => seen = new Set(),
    run: async (entities) => {
      entities.host(Relays, (_, { call }) => call(Loops, "inner", 0));
      entities.host(Loops, async (left, { key, step, call, again }) => {
        if (left === 1) await call(Relays, "r", null);
        await step("note", () => void seen.add(`${key} ${left}`));
        if (left > 0) await again(left - 1);
      }, { queue: { limit: 1 } });
      await entities.at(Loops, "a").start(2);
      await entities.at(Loops, "b").start(0);
      await entities.at(Loops, "b").result();
    },
    after: () => assertEquals([...seen], ["a 2", "inner 0", "a 1", "a 0", "b 0"]),
  }, sample());
});

test("the starts of a workflow and of a schedule wait in the queue too", () =>
  story({ queue: { limit: 1 } }, { a: { ms: 2 * HOUR } }, ({ most, order }) => {
    assertEquals([most, order], [1, "a b s@1970-01-01T01:00:00.000Z"]);
  }, async (entities) => {
    entities.host(Jobs, (_, { start }) => start(Tasks, "b", { ms: 1 }));
    await at(entities).start(null);
    await entities.schedule(Tasks, "s").set({ cron: "0 0 1 1 1 * 1970", input: { ms: 1 } });
  }));

test("a held workflow keeps its slot, and the queue says how long the others have waited", async () => {
  let seen: unknown[] | undefined;
  await killEverywhere({
    before: () => seen = undefined,
    run: async (entities) => {
      entities.host(Jobs, (_, { key, step }) => step("work", () => key === "a" ? new WeakMap() as never : key), {
        queue: { limit: 1 },
      });
      for (const key of "ab") await at(entities, key).start(null);
      await alarmOf(entities)(1);
      const { runningKeys, waiting, oldestMs } = await entities.queue(Jobs);
      seen ??= [runningKeys, waiting, oldestMs, (await at(entities, "b").status()).waits];
      await at(entities).terminate();
      await at(entities, "b").result();
    },
    after: () => assertEquals(seen, [["a"], 1, HOUR, "queue"]),
  }, sample());
});

test("two queues that call each other block, the status shows it, and a timeout ends it", async () => {
  const [Ins, Outs] = [workflow<boolean>("in"), workflow<boolean>("out")];
  let [waits, ends] = [undefined as unknown, [""]];
  await killEverywhere({
    before: () => waits = undefined,
    run: async (entities) => {
      for (const [kind, other, timeout] of [[Ins, Outs, 2 * HOUR], [Outs, Ins, Infinity]] as const) {
        entities.host(kind, async (calls, { sleep, call }) => {
          if (calls) await sleep(1).then(() => call(other, "child", false));
        }, { queue: { limit: 1 }, timeout });
      }
      const [one, other] = [entities.at(Ins, "a"), entities.at(Outs, "a")];
      await Promise.all([one.start(true), other.start(true), alarmOf(entities)(1)]);
      waits ??= [(await one.status()).waits, (await entities.at(Outs, "child").status()).waits];
      ends = (await Promise.allSettled([one.result(), other.result()])).map(({ status }) => status);
    },
    after: () => assertEquals([waits, ends], [["call out/child", "queue"], ["rejected", "fulfilled"]]),
  }, sample());
});

test("a queue added a week after a kill counts only the workflows that start afterwards", async () => {
  let [record, processes, earlier] = [new Record(), 0, 0];
  const tasks = same(4, {});
  await killEverywhere(
    {
      before: () => [record, processes] = [new Record(), 0],
      run: async (entities) => {
        record.host(entities, processes++ === 0 ? {} : { queue: { limit: 1 } });
        earlier = await entities.count(Tasks);
        await startAll(entities, tasks);
        await alarmOf(entities)(200);
      },
      after: () => assertEquals(record.working.size, processes === 1 ? 4 : Math.min(4, earlier + 1)),
    },
    { ...sample(), downtime: WEEK },
  );
});

test("a rate admits a burst, and no more than its count within any period, also after a week of downtime", async () => {
  const world = new World();
  const { clock, record: { begun } } = world;
  const options = { queue: { rate: { count: 2, per: MINUTE } } };
  await world.live(options, async (entities) => {
    await startAll(entities, { a: {} });
    await clock.advance(MINUTE / 2);
    await startAll(entities, same(7, {}));
    const counts = [];
    for (const ms of [MINUTE / 2 - 1, 1, MINUTE / 2]) {
      await clock.advance(ms);
      counts.push(begun.size);
    }
    assertEquals(counts, [2, 3, 4]);
  });
  await clock.advance(WEEK);
  await world.live(options, () => clock.advance(MINUTE - 1));
  assertEquals(begun.size, 6);
  await story(options, same(3, { ms: 1 }), ({ most }) => assertEquals(most, 2));
});

test("the status of a workflow and of its queue say who waits, and for how long", async () => {
  const world = new World();
  await world.live(byTask({ limit: 1 }), async (entities) => {
    await startAll(entities, { a: { group: "x" }, b: { group: "y" } });
    await world.clock.advance(MINUTE);
    assertEquals(await entities.at(Tasks, "b").status(), { kind: "running", done: 0, waits: "queue", since: 1_000 });
    assertEquals(await entities.at(Tasks, "b").start({}), false);
    assertEquals(await entities.queue(Tasks), {
      ...{ limit: 1, groupLimit: Infinity, running: 1, waiting: 1, oldestMs: MINUTE, runningKeys: ["a"] },
      groups: [{ name: "x", running: 1, waiting: 0 }, { name: "y", running: 0, waiting: 1 }],
    });
    await assertRejects(() => entities.queue(Pauses), TypeError, "not hosted with the option queue");
  });
});

test("a paused workflow keeps its place and then its slot, and a fork waits like any other", async () => {
  const world = new World();
  await world.live({ queue: { limit: 1 } }, async (entities) => {
    await startAll(entities, { a: { ms: MINUTE }, b: { ms: 1 } });
    await entities.at(Tasks, "b").pause();
    await world.clock.advance(2 * MINUTE);
    await entities.at(Tasks, "a").fork("again", { from: "begin" });
    await world.clock.advance(2 * MINUTE);
    assertEquals([world.record.order, (await entities.queue(Tasks)).runningKeys], ["a", ["b"]]);
    await entities.at(Tasks, "b").resume();
    await world.clock.advance(2 * MINUTE);
    assertEquals([world.record.order, await outcomesOf(entities, ["again"])], ["a b again", ["again"]]);
  });
});

test("a queue callback that throws or returns an invalid value holds its workflow until a deployment fixes it", async () => {
  const faults = [
    [{ group: () => JSON.parse("{") }, "the group function of its queue has failed: "],
    [{ group: () => undefined }, "must return a string or a finite number, but has returned undefined"],
    [{ group: () => Promise.reject(new Error("No")) }, "but has returned a promise"],
    [{ priority: () => NaN }, "priority function of its queue must return a finite number, but has returned NaN"],
  ] as const;
  for (const [n, [queue, text]] of faults.entries()) {
    const world = new World();
    await world.live({ queue: { limit: 1, ...queue as object } }, async (entities) => {
      await startAll(entities, { a: {}, b: {}, c: {} });
      await world.clock.settle();
      const { kind, error } = await entities.at(Tasks, "a").status();
      assertEquals(kind, "held");
      assertStringIncludes(error!, text);
      await entities.at(Tasks, "c").cancel("No");
      assertEquals(await outcomesOf(entities, ["c"]), ["No"]);
    });
    await world.live(n % 2 === 0 ? { queue: { limit: 1 } } : {}, async () => {});
    assertEquals(world.record.begun.size, n % 2 === 0 ? 1 : 2);
  }
});

test("host() throws for invalid queue and timeout options", async () => {
  await new World().live({}, (entities) => {
    const refuses = (options: object, text: string) =>
      assertThrows(() => entities.host(Pauses, async () => {}, options), Error, text);
    refuses({ queue: 10 }, "queue must be an object");
    refuses({ queue: { workers: 1 } }, 'no option "workers"');
    refuses({ queue: { limit: 0 } }, 'Cannot use 0 as queue.limit of "pause"');
    refuses({ queue: { groupLimit: "1" } }, "not a string");
    refuses({ queue: { rate: { count: 1 } } }, "queue.rate.per");
    refuses({ queue: { group: "tenant" } }, "must be a function");
    refuses({ queue: { busy: "skip" } }, "needs a groupLimit");
    refuses({ queue: { limit: 1, busy: "drop" } }, 'but is "drop"');
    refuses({ timeout: NaN }, 'the timeout of "pause"');
    return Promise.resolve();
  });
});

test("new limits apply at once to the workflows that wait, and stop none that run", async () => {
  const world = new World(false);
  const { working } = world.record;
  await world.live({}, (entities) => startAll(entities, { before: {} }));
  await world.live(byTask({ limit: 1 }), (entities) => startAll(entities, same(30, {})));
  assertEquals(working.size, 2);
  await world.live(byTask({ limit: 20, groupLimit: 3 }), async () => {});
  assertEquals(working.size, 4);
  await world.live(byTask({ limit: 20 }), async () => {});
  assertEquals(working.size, 21);
  await world.live(byTask({ groupLimit: 19 }), (entities) => entities.at(Tasks, "t0").send({ type: "go" }));
  assertEquals(working.size, 20);
  // Without the option new ones pass, and those that wait follow under the last limits.
  await world.live({}, async (entities) => {
    await startAll(entities, { after: {} });
    await entities.at(Tasks, "t1").send({ type: "go" });
  });
  assertEquals([working.size, working.has("after"), working.has("t20")], [21, true, true]);
  await world.live({ queue: {} }, async () => {});
  assertEquals(working.size, 30);
});

test("a queue keeps long Unicode keys and group names distinct", async () => {
  const world = new World();
  await world.live(byTask({ groupLimit: 1 }), async (entities) => {
    const long = "😀".repeat(499);
    const tasks = [1, 2, 3, 4].map((n) => [`${n}${long}`, { group: `${n % 2}\0${long}\0`, ms: MINUTE }] as const);
    await startAll(entities, Object.fromEntries(tasks));
    await world.clock.advance(3 * MINUTE);
    assertEquals([world.record.begun.size, world.record.most], [4, 2]);
  });
});

heavyTest(
  "random workflow trees with cancels and terminations finish within the queue's limits and leak no slot",
  async () => {
    for (let seed = 1; seed <= (isLong ? 400 : 8); seed++) {
      const random = new SeededRandom(seed);
      const below = (n: number) => Math.floor(random.next() * n);
      const limits = { limit: 1 + below(4), groupLimit: 1 + below(2) };
      // Locks that are taken in different orders block each other. So groups only rise, but for leaves in the root's.
      const returns = below(2) === 0;
      const tree = (depth: number, held: readonly number[]): Task => {
        const group = returns && held.length > 0 && below(3) === 0 ? held[0]! : Math.max(0, ...held) + below(2);
        const length = returns && group === held[0] ? 0 : below(depth + 1);
        const children = Array.from({ length }, () => tree(depth - 1, [...held, group]));
        return { group: `${group}`, priority: below(3), ms: below(50), children };
      };
      const tasks = Object.fromEntries(Array.from({ length: 6 }, (_, n) => [`t${n}`, tree(3, [])]));
      const world = new World(seed % 8 === 0);
      const rate = below(3) === 0 ? { count: 2, per: 10 } : undefined;
      const busy = (["wait", "wait", "skip", "replace"] as const)[below(4)];
      await world.live(byTask({ ...limits, rate, busy }), async (entities) => {
        await startAll(entities, tasks);
        await world.clock.advance(below(100));
        await entities.at(Tasks, `t${below(6)}`).cancel();
        const { most, mostInGroup } = world.record;
        if (seed % 2 === 0) await entities.at(Tasks, `t${below(6)}`).terminate();
        await world.clock.advance(MINUTE);
        // What was terminated stays in the record.
        const seen = seed % 2 === 0 ? { most, mostInGroup } : world.record;
        assert(seen.most <= limits.limit && seen.mostInGroup <= limits.groupLimit, `seed ${seed}`);
        const { running, waiting, groups } = await entities.queue(Tasks);
        assertEquals({ running, waiting, groups }, { running: 0, waiting: 0, groups: [] }, `seed ${seed}`);
      });
    }
  },
);

heavyTest(
  "random workflow trees whose steps fail or hang end at their timeouts and run the required undos",
  async () => {
    const Trees = workflow<number>("tree");
    for (let seed = 1; seed <= (isLong ? 300 : 6); seed++) {
      const clock = new ManualClock();
      await using system = new ActorSystem({ clock, onUnobservedFailure: () => {} });
      await using entities = await Entities.open(system, { store: new AuditedStore({ forgets: seed % 3 > 0 }) });
      const [begun, taken] = [new Set<string>(), new Set<string>()];
      entities.host(Trees, async (n, { key, step, call, sleep, receive }) => {
        const random = new SeededRandom(n);
        const below = (n: number) => Math.floor(random.next() * n);
        await step("take", () => void (begun.add(key), taken.add(key)), { undo: () => taken.delete(key) });
        const parts = Array.from({ length: 1 + below(3) }, (_, at): Promise<unknown> => {
          const [kind, ms, abortOnCancel] = [below(key.length < 3 ? 6 : 4), 1 + below(3_000), below(2) === 0];
          const options = { abortOnCancel, ...below(2) > 0 && { undo: () => {} }, backoff: () => ms * 10 };
          if (kind === 0) return step("fail", () => Promise.reject(new Error("Down")), options);
          if (kind === 1) return step("hang", () => new Promise<void>(() => {}), { ...options, timeout: ms });
          if (kind < 4) return kind === 2 ? sleep(ms) : receive("never" as never);
          return call(Trees, `${key}${at}`, below(1e9), { timeout: kind === 4 ? ms : Infinity });
        });
        await (below(2) === 0 ? Promise.all(parts) : Promise.race([...parts, sleep(below(3_000))]));
      }, { timeout: 2_000, queue: { limit: 1 + seed % 4 } });
      for (const n of [0, 1, 2]) await entities.at(Trees, `${n}`).start(seed * 3 + n);
      await clock.advance(seed * 397 % 3_000);
      await entities.at(Trees, "0").cancel();
      await clock.advance(10 * MINUTE);
      for (const key of begun) {
        const { kind } = await entities.at(Trees, key).status();
        assertEquals(kind, taken.has(key) ? "done" : "undone", `seed ${seed}, key ${key}`);
      }
      const { running, waiting } = await entities.queue(Trees);
      assertEquals([running, waiting], [0, 0], `seed ${seed}`);
    }
  },
);

test("a queue's limit holds while nodes are killed, and a node without the queue option drains it", async () => {
  await using nodes = new Nodes(new MemoryStore({ forgets: false }));
  const record = new Record();
  const start = (id: string, options: Options) => nodes.start(id, (entities) => record.host(entities, options));
  const client = await nodes.start("client", () => {});
  for (const id of ["a", "b"]) await start(id, { queue: { limit: 2 } });
  const tasks = same(12, { ms: 2_000 });
  await nodes.run(startAll(client, tasks));
  await nodes.clock.advance(1_000);
  assertEquals((await nodes.run(client.queue(Tasks))).waiting, 10);
  await start("c", {});
  for (const id of ["a", "b"]) {
    nodes.stop(id);
    nodes.network.kill(id);
    await nodes.clock.advance(2_500);
  }
  await nodes.clock.advance(30_000);
  assertEquals(await nodes.run(outcomesOf(client, Object.keys(tasks))), Object.keys(tasks));
  assertEquals(record.most, 2);
});

test("a mutex keeps the order of the starts while the node of its queue cannot be reached", async () => {
  await using nodes = new Nodes(new MemoryStore({ forgets: false }));
  const record = new Record();
  const client = await nodes.start("client", () => {});
  for (const id of ["a", "b", "c"]) {
    await nodes.start(id, (entities) => record.host(entities, byTask({ groupLimit: 1 })));
  }
  await nodes.run(client.queue(Tasks));
  await nodes.clock.advance(20_000);
  const cut = (isCut: boolean) => ["ab", "ac", "bc"].forEach(([one, other]) => nodes.network.cut(one!, other!, isCut));
  cut(true);
  const starting = startAll(client, same(8, { ms: 1 }));
  await nodes.clock.advance(3_000);
  cut(false);
  await nodes.clock.advance(MINUTE);
  await starting;
  assertEquals(record.order, "t0 t1 t2 t3 t4 t5 t6 t7");
});

test("if nodes configure different limits, the queue uses the one it received last", async () => {
  await using nodes = new Nodes(new MemoryStore({ forgets: false }));
  const record = new Record();
  const one = await nodes.start("one", (entities) => record.host(entities, { queue: { limit: 1 } }));
  const three = await nodes.start("three", (entities) => record.host(entities, { queue: { limit: 3 } }));
  await nodes.run(startAll(one, same(12, { ms: 1_000 })));
  await nodes.clock.advance(2_500);
  await nodes.run(three.close());
  await nodes.clock.advance(20_000);
  assertEquals([record.begun.size, record.most <= 3, (await nodes.run(one.queue(Tasks))).limit], [12, true, 1]);
});
