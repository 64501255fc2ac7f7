// Who reports the end of a run whose schedule has been deleted.

import { assertEquals } from "@std/assert";
import { Rejection, type UnobservedFailure } from "../../../../mod.ts";
import { type Entities, MemoryStore } from "../../../../src/durable/mod.ts";
import { interceptedStore } from "../../../../src/testing/intercepted_store.ts";
import { ManualClock } from "../../../../src/testing/spi.ts";
import { AuditedStore } from "../../../support/audited.ts";
import { test } from "../../../support/pure.ts";
import { recordLog } from "../../../support/recorded_log.ts";
import { onlyShared, sharedStoreOf } from "../../durable/engines.ts";
import { Nodes } from "../../sharding/nodes.ts";
import { at, type Code, delay, Jobs, live, newWorld } from "../jobs.ts";
import { heavyTest } from "../../../support/long.ts";

const MINUTE = 60_000;
const yearly = { cron: "0 0 1 6 *" };

const failing: Code = async (_, { sleep }) => {
  await sleep(MINUTE);
  throw new Rejection("No such mailbox");
};

/** Starts a run of the schedule `name`, and returns its key. */
async function trigger(entities: Entities, name = "s"): Promise<string> {
  await entities.schedule(Jobs, name).set(yearly);
  return (await entities.schedule(Jobs, name).trigger())!;
}

type Action = (entities: Entities, key: string) => Promise<unknown>;
const remove: Action = (entities) => entities.schedule(Jobs, "s").delete();

const CASES: Record<string, [actions: Action[], logged: string[], unobserved: number, timeout?: number]> = {
  "whose schedule exists is reported by the schedule alone": [[], [], 1],
  "that fails after its schedule was deleted is only logged": [[remove], ["entities.undone"], 0],
  "that times out after its schedule was deleted is only logged": [[remove], ["entities.undone"], 0, 5_000],
  "that is cancelled after its schedule was deleted is not reported": [
    [remove, (e, key) => at(e, key).cancel()],
    [],
    0,
  ],
  "whose schedule was deleted and set again is reported by the schedule alone": [
    [remove, (entities) => entities.schedule(Jobs, "s").set(yearly)],
    [],
    1,
  ],
};

for (const [name, [actions, logged, unobserved, timeout]] of Object.entries(CASES)) {
  test(`a run ${name}`, async () => {
    using log = recordLog();
    const failures: UnobservedFailure[] = [];
    await live(failing, async (_, clock, entities) => {
      const key = await trigger(entities);
      await clock.advance(1_000);
      for (const action of actions) await action(entities, key);
      await clock.advance(2 * MINUTE);
    }, { failures, options: timeout === undefined ? {} : { timeout } });
    assertEquals([log.records.map(({ code }) => code), failures.length], [logged, unobserved]);
  });
}

for (const isDeleted of [true, false]) {
  test(`a failed run is reported once by a later process, if its schedule ${isDeleted ? "is gone" : "exists"}`, async () => {
    using log = recordLog();
    const world = { ...newWorld(), failures: [] };
    await live(failing, async (_, clock, entities) => {
      const key = await trigger(entities);
      await clock.advance(1_000);
      if (isDeleted) await remove(entities, key);
    }, world);
    await live(failing, (_, clock) => clock.advance(2 * MINUTE), world);
    assertEquals([log.records.length, world.failures.length], isDeleted ? [1, 0] : [0, 1]);
  });
}

for (const isDeleted of [true, false]) {
  test(`a run that fails during close() is reported once, if its schedule ${isDeleted ? "is gone" : "exists"}`, async () => {
    using log = recordLog();
    const clock = new ManualClock();
    const inner = onlyShared(sharedStoreOf(new AuditedStore(), clock));
    let isSlow = false;
    const store = interceptedStore(inner, { commit: (commit) => isSlow ? delay(clock, 100).then(commit) : commit() });
    const world = { store, clock, failures: [] };
    const hasFailed = Promise.withResolvers<void>();
    const code: Code = async (_, { step }) => {
      await step("send", () => delay(clock, 1_000));
      isSlow = true;
      hasFailed.resolve();
      throw new Rejection("No such mailbox");
    };
    await live(code, async (_, __, entities) => {
      const key = await trigger(entities);
      // The key of this schedule begins with that of the other.
      await entities.schedule(Jobs, "s2").set(yearly);
      if (isDeleted) await remove(entities, key);
      // The commit of the run's end is in flight then.
      const closed = hasFailed.promise.then(() => delay(clock, 250)).then(() => entities.close());
      await Promise.all([closed, clock.advance(MINUTE)]);
    }, world);
    isSlow = false;
    await live(failing, () => clock.advance(MINUTE), world);
    assertEquals([log.records.length, world.failures.length], isDeleted ? [1, 0] : [0, 1]);
  });
}

test("a failed run is logged if its schedule cannot be read", async () => {
  using log = recordLog();
  const clock = new ManualClock();
  let isBroken = false;
  const store = interceptedStore(new MemoryStore({ forgets: false }), {
    call: (call, method) => isBroken && method === "keys" ? Promise.reject(new Error("No connection")) : call(),
  });
  const code: Code = async (_, { sleep }) => {
    await sleep(MINUTE);
    isBroken = true;
    throw new Rejection("No such mailbox");
  };
  await live(code, (_, __, entities) => trigger(entities).then(() => clock.advance(1_000)), { store, clock });
  await live(code, () => clock.advance(2 * MINUTE), { store, clock });
  assertEquals(log.records.map(({ code }) => code), ["entities.undone"]);
});

heavyTest("in a cluster, only the failed runs of deleted schedules are logged", async () => {
  using log = recordLog();
  await using nodes = new Nodes();
  const host = (entities: Entities) => entities.host(Jobs, failing);
  const entities = await nodes.start("a", host);
  await nodes.start("b", host);
  await nodes.clock.advance(10_000);
  for (let n = 0; n < 8; n++) {
    await nodes.run(trigger(entities, `s${n}`));
    // Repeats within a short time would be grouped.
    await nodes.clock.advance(1_000);
    if (n % 2 === 0) await nodes.run(entities.schedule(Jobs, `s${n}`).delete());
    await nodes.clock.advance(10 * MINUTE);
  }
  const failed = [...nodes.events.values()].flat().filter(({ kind }) => kind === "schedule-failed");
  assertEquals(
    [log.records.map(({ subject }) => /s\d/.exec(subject)![0]), failed.length],
    [["s0", "s2", "s4", "s6"], 4],
  );
});
