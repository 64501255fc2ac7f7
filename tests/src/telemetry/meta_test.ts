// Needs its own isolate: it installs the global providers of OpenTelemetry.

import { assertEquals, assertGreater } from "@std/assert";
import { startTelemetry } from "../../../src/telemetry/mod.ts";
import { runTenantTraffic } from "../../sim/tenant_traffic.ts";
import { heavyTest } from "../../support/long.ts";
import { MemoryTelemetry } from "../../support/otel.ts";

heavyTest("traced calls keep their meta on every path", async () => {
  using otel = new MemoryTelemetry();
  using _telemetry = startTelemetry();
  assertEquals((await runTenantTraffic(1)).problems.slice(0, 5), []);
  assertGreater(otel.spans.length, 100);
});
