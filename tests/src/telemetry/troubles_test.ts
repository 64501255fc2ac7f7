// Needs its own isolate: it installs the global providers of OpenTelemetry.

import { assert, assertEquals } from "@std/assert";
import { startTelemetry } from "../../../src/telemetry/mod.ts";
import { MemoryTelemetry } from "../../support/otel.ts";
import { recordLog } from "../../support/recorded_log.ts";
import { BAD_DAYS, Fleet, MINUTE } from "../observer/bad_days.ts";

/** The gauge of each alert, in Prometheus and in OpenTelemetry. */
const GAUGES = {
  StoreSilent: ["durable_silent_stores", "durable.silent_stores"],
  StoreUnwritable: ["durable_unwritable_stores", "durable.unwritable_stores"],
  JobsKeepFailing: ["failing_workflow_seconds", "durable.failing_workflow_age"],
  DeliveriesKeepFailing: ["failing_delivery_seconds", "durable.failing_delivery_age"],
  ProjectionBehind: ["projection_lag_seconds", "projection.lag"],
  KindUnserved: ["unserved_kinds", "durable.unserved_kinds"],
};

for (const [alert, [series, metric]] of Object.entries(GAUGES)) {
  const [name, day] = Object.entries(BAD_DAYS).find(([, { alerts }]) => alerts.includes(alert))!;
  Deno.test(`Prometheus and OpenTelemetry show that ${name}, until that is fixed`, async () => {
    using _log = recordLog();
    using otel = new MemoryTelemetry();
    using _telemetry = startTelemetry({ spans: false });
    const fleet = new Fleet();
    const { sim } = fleet;
    const readAfter = async (ms: number): Promise<number[]> => {
      await sim.advance(ms);
      const scraped = (await fleet.scrape()).entries().find(([name]) => name.startsWith(`cinema_${series}{`));
      return [
        scraped?.[1] ?? 0,
        Math.max(...Object.values(await sim.run(otel.awaitedMetric(`cinema.${metric}`))).flat()),
      ];
    };
    await fleet.start("a");
    await sim.run(Promise.resolve(day.begin!(fleet)));
    await readAfter(10_000);
    const during = await readAfter(MINUTE);
    assert(during.every((value) => value > 0), `${during}`);
    await fleet.mend();
    assertEquals(await readAfter(MINUTE), [0, 0]);
    await sim.run(fleet.entities.system.shutdown());
  });
}
