// The commits that pass on a slot of a queue do not wait for a fuller batch, and all others still do.

import { assertEquals } from "@std/assert";
import { ActorSystem } from "../../../../mod.ts";
import { CommitGate } from "../../../../src/durable/actor/gate.ts";
import { Entities, MemoryStore, type QueueOptions } from "../../../../src/durable/mod.ts";
import { Batcher } from "../../../../src/store/postgres/batcher.ts";
import { Turn } from "../../../../src/store/turn.ts";
import { interceptedStore } from "../../../../src/testing/intercepted_store.ts";
import { ManualClock } from "../../../../src/testing/spi.ts";
import { test } from "../../../support/pure.ts";
import { at, delay, Jobs } from "../jobs.ts";

/** A clock that counts its macrotasks, each of which takes `macrotaskMs`. */
function busyClock(macrotaskMs: number) {
  const clock = {
    tickMs: 0,
    macrotasks: 0,
    now: () => clock.macrotasks * macrotaskMs,
    schedule: () => ({ cancel() {} }),
    yield: () => Promise.resolve(void clock.macrotasks++),
  };
  return clock;
}

test("an urgent item stops waiting for its batch to fill after a millisecond, and an ordinary one does not", async () => {
  async function macrotasksOf(isUrgent: boolean, macrotaskMs: number): Promise<number> {
    const clock = busyClock(macrotaskMs);
    await new Batcher<void, void>({
      clock,
      width: 1,
      shareOf: () => 0,
      isUrgent: () => isUrgent,
      act: (calls) => Promise.resolve(calls.forEach(({ resolve }) => resolve())),
    }).add();
    return clock.macrotasks;
  }
  assertEquals({
    urgent: await macrotasksOf(true, 2),
    urgentWhileIdle: await macrotasksOf(true, 0.1),
    ordinary: await macrotasksOf(false, 2),
  }, { urgent: 1, urgentWhileIdle: 3, ordinary: 3 });
});

test("a gate waits for the senders of its last commit, unless a turn is urgent and the store is shared", async () => {
  async function waits({ isUrgent, isShared }: { isUrgent: boolean; isShared: boolean }): Promise<boolean> {
    const clock = busyClock(0);
    const store = {
      commit: () => Promise.resolve({ kind: "stored" as const }),
      settle: () => Promise.reject(new Error("No outcome is unknown")),
    };
    const listener = { committed() {}, failed() {}, closed() {} };
    const gate = new CommitGate(store, clock, { epoch: 1, id: "", position: 0 }, listener, isShared);
    const commit = () =>
      new Promise((resolve) => gate.push("a/b", Object.assign(new Turn("a/b"), { isUrgent }), resolve));
    await Promise.all(Array.from({ length: 10 }, commit));
    await commit();
    return clock.macrotasks > 0;
  }
  assertEquals({
    urgent: await waits({ isUrgent: true, isShared: true }),
    ordinary: await waits({ isUrgent: false, isShared: true }),
    exclusive: await waits({ isUrgent: true, isShared: false }),
  }, { urgent: false, ordinary: true, exclusive: true });
});

test("the two commits that pass on a slot of a limit are urgent, and none of a groupLimit", async () => {
  async function urgentCommits(queue: QueueOptions<unknown>): Promise<number> {
    const clock = new ManualClock();
    let count = 0;
    const store = interceptedStore(new MemoryStore({ forgets: false }), {
      commit(commit, { isUrgent }) {
        if (isUrgent) count++;
        return commit();
      },
    });
    await using system = new ActorSystem({ clock });
    await using entities = await Entities.open(system, { store });
    entities.host(Jobs, (_, { step }) => step("work", () => delay(clock, 1_000)), { queue });
    for (const key of ["first", "second"]) await at(entities, key).start(key);
    await clock.advance(500);
    const before = count;
    await clock.advance(1_000);
    const urgent = count - before;
    await clock.advance(1_000);
    return urgent;
  }
  assertEquals(await urgentCommits({ limit: 1 }), 2);
  assertEquals(await urgentCommits({ group: () => "all", groupLimit: 1 }), 0);
});
