import { assertEquals } from "@std/assert";
import { sampleOf } from "../support/long.ts";
import { test } from "../support/pure.ts";
import { runTenantTraffic } from "./tenant_traffic.ts";

test("no handler sees a wrong or missing meta, on any path, through moves, resends and kills", async () => {
  let unvisited: Set<string> | undefined;
  for (let seed = 1; seed <= sampleOf(10); seed++) {
    const findings = await runTenantTraffic(seed);
    assertEquals(findings.problems.slice(0, 5), [], `Seed ${seed}`);
    unvisited = unvisited?.intersection(findings.unvisited) ?? findings.unvisited;
  }
  assertEquals(unvisited, new Set());
});
