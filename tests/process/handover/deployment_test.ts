import { assertEquals } from "@std/assert";
import { longTest } from "../../support/long.ts";
import { needs } from "../../support/permissions.ts";
import { deploy, NO_FAULTS } from "./deployment.ts";

needs("net", "read", "run", "write");

for (const style of ["rolling", "blue-green"] as const) {
  longTest(`handover keeps 10,000 states through a ${style} deployment, without overlaps or failed asks`, async () => {
    const { faults, log } = await deploy({ quietKeys: 10_000, style });
    assertEquals(faults, NO_FAULTS, log);
  });
}
