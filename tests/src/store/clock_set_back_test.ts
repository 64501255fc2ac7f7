// Needs its own isolate: each warning is logged once in a process.

import { assertEquals, assertMatch } from "@std/assert";
import { ActorSystem, systemClock } from "../../../mod.ts";
import { Entities } from "../../../src/durable/mod.ts";
import { storeTime } from "../../../src/store/store_time.ts";
import { ManualClock } from "../../../src/testing/spi.ts";
import { AuditedStore } from "../../support/audited.ts";
import { recordLog } from "../../support/recorded_log.ts";
import { onlyShared, sharedStoreOf } from "../durable/engines.ts";

const HOUR = 3_600_000;

Deno.test("the clock of the machine is logged once when it is set back by over a minute", async () => {
  using log = recordLog();
  using stack = new DisposableStack();
  let offset = 0;
  const { now: realNow } = Date;
  Date.now = () => realNow() + offset;
  stack.defer(() => void (Date.now = realNow));
  const [now, skipping] = [storeTime(systemClock), storeTime({ ...systemClock })];
  const recordsAt = async (ms: number, time = now) => {
    offset = ms;
    const before = time();
    await systemClock.yield();
    assertEquals(time() >= before, true);
    return log.records.length;
  };
  // A suspend, a small correction, and a clock of the program's own are not logged.
  assertEquals([await recordsAt(0), await recordsAt(2 * HOUR), await recordsAt(2 * HOUR - 50_000)], [0, 0, 0]);
  assertEquals([await recordsAt(2 * HOUR, skipping), await recordsAt(0, skipping)], [0, 0]);
  assertEquals([await recordsAt(0), await recordsAt(-HOUR)], [1, 1]);
  assertMatch(log.records[0]!.message, /this machine was set back by about 7200 s.*early.*Restart/);
});

Deno.test("the clock of a database server is logged once when it is set back, but not after a late reply", async () => {
  using log = recordLog();
  const clock = new ManualClock(10 * HOUR);
  const store = sharedStoreOf(new AuditedStore(), clock);
  const renewLease = store.renewLease.bind(store);
  let [offset, delayMs] = [0, 0];
  store.renewLease = async (node) => {
    const lease = await renewLease(node);
    if (delayMs > 0) await new Promise<void>((resolve) => clock.schedule(delayMs, resolve));
    return { ...lease, now: lease.now + offset };
  };
  await using system = new ActorSystem({ clock, onUnobservedFailure: () => {} });
  await using _ = await Entities.open(system, { store: onlyShared(store) });
  const warnings = () => log.records.filter(({ code }) => code === "clock-set-back").map(({ message }) => message);
  delayMs = 100_000;
  await clock.advance(10_000);
  delayMs = 0;
  await clock.advance(200_000);
  assertEquals(warnings(), []);
  for (offset of [-HOUR, -2 * HOUR]) await clock.advance(10_000);
  assertEquals(warnings().length, 1);
  assertMatch(warnings()[0]!, /database server was set back.*stands still.*Restart/);
});
