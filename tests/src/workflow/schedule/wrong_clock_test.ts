// A schedule whose last run lies in the future.

import { assertEquals } from "@std/assert";
import { Entities, MemoryStore, workflow } from "../../../../src/durable/mod.ts";
import { recordLog } from "../../../support/recorded_log.ts";
import { VirtualSystem } from "../../../support/virtual.ts";

const HOUR_MS = 3_600_000;
const HOURLY = { cron: "0 * * * *" };

for (
  const { name, action, aheadMs, expected } of [
    { name: "set() warns", action: "set", aheadMs: 50 * HOUR_MS, expected: { warnings: 1, runs: 0 } },
    { name: "resume() warns", action: "resume", aheadMs: 50 * HOUR_MS, expected: { warnings: 1, runs: 0 } },
    { name: "set() is silent", action: "set", aheadMs: 30_000, expected: { warnings: 0, runs: 1 } },
    {
      name: "delete() and set() start over",
      action: "renew",
      aheadMs: 50 * HOUR_MS,
      expected: { warnings: 0, runs: 1 },
    },
  ]
) {
  Deno.test(`${name} if a schedule's last run is ${aheadMs / 1_000} s ahead of the clock`, async () => {
    using log = recordLog();
    const store = new MemoryStore();
    let runs = 0;
    // The warning is logged once for each kind.
    const Syncs = workflow(`sync-${action}-${aheadMs}`, (_: void, { step }) => step("sync", () => void runs++));
    {
      await using system = new VirtualSystem();
      await system.clock.advance(99.5 * HOUR_MS);
      await using entities = await Entities.open(system, { store });
      entities.host(Syncs);
      await entities.schedule(Syncs, "hourly").set(HOURLY);
      await system.clock.advance(HOUR_MS);
      if (action === "resume") await entities.schedule(Syncs, "hourly").pause();
    }
    runs = 0;
    await using system = new VirtualSystem();
    await system.clock.advance(100 * HOUR_MS - aheadMs);
    await using entities = await Entities.open(system, { store });
    entities.host(Syncs);
    const schedule = entities.schedule(Syncs, "hourly");
    if (action === "renew") await schedule.delete();
    await (action === "resume" ? schedule.resume() : schedule.set(HOURLY));
    await system.clock.advance(1.5 * HOUR_MS);
    const warnings = log.records.filter(({ code, message }) => code === "clock-set-back" && message.includes("hourly"));
    assertEquals({ warnings: warnings.length, runs }, expected);
  });
}
