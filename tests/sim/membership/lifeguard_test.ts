import { assertEquals, assertGreater } from "@std/assert";
import { test } from "../../support/pure.ts";
import { degraded, FAST, healthy, NO_LIFEGUARD, upTo } from "../../soak/experiments.ts";

const sum = (values: readonly number[]) => values.reduce((a, b) => a + b, 0);

// `deno task soak sim` runs these for a thousand hours.
test("no healthy member is declared down in a healthy cluster", () => {
  for (const [nodes, minutes, seeds] of [[3, 30, 2], [10, 10, 2], [30, 5, 1], [100, 1, 1]] as const) {
    assertEquals(sum(upTo(seeds).map((seed) => healthy(nodes, seed, minutes))), 0, `${nodes} nodes`);
  }
});

test("no healthy member is declared down where a tenth of all packets is lost", () => {
  for (const seed of upTo(3)) assertEquals(healthy(8, seed, 10, 0.1), 0);
});

test(
  "Lifeguard keeps repeatedly paused members from declaring healthy ones down",
  () => {
    // With the other seeds up to 8, nobody is taken for down either way.
    const count = (config: object) =>
      sum([3, 7, 8].map((seed) => degraded(10, seed, 5, 50, { ...FAST, ...config }).all));
    assertGreater(count(NO_LIFEGUARD), 2);
    assertEquals(count({}), 0);
  },
);
