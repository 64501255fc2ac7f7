// Some hundred cases of each law, always the same: what fails here was broken by a change. `long.ts` looks for more.

import { assert, assertEquals, assertGreater, assertLess } from "@std/assert";
import { LARGE_LENGTH } from "../../src/durable/limits.ts";
import { largeActors } from "../../src/durable/memory/memory_pressure.ts";
import { sampleOf } from "../support/long.ts";
import { ALL_PROPERTIES } from "./all_properties.ts";
import { FrameStorm } from "./frame_storm.ts";
import { forceLowMemory } from "./rare_paths/force.ts";

const SEED = 20_261_126;

for (const [area, properties] of Object.entries(ALL_PROPERTIES)) {
  for (const { name, shortRuns, check } of properties) {
    Deno.test({
      name: `${area}: ${name}`,
      permissions: "none",
      async fn() {
        await check({ seed: SEED, runs: sampleOf(shortRuns) });
      },
    });
  }
}

Deno.test({
  name: "rare paths: the import map gives the forced values to the library",
  permissions: "none",
  fn() {
    const before = largeActors;
    using _ = forceLowMemory();
    assertEquals(LARGE_LENGTH, 1);
    assert(largeActors !== before);
  },
});

Deno.test({
  name: "frames: every decoder accepts some and rejects some of thousands of corrupted frames, without crashing",
  permissions: "none",
  fn() {
    const storm = new FrameStorm(SEED);
    storm.run(sampleOf(50_000));
    for (const { name, read, refused } of storm.tally) {
      assertGreater(read, sampleOf(500), name);
      assertGreater(refused, sampleOf(500), name);
    }
  },
});

Deno.test({
  name: "frames: the fuzzer reports a frame that crashes a decoder, shrunk to minimal bytes",
  permissions: "none",
  fn() {
    const broken = new FrameStorm(SEED, (bytes) => {
      if (bytes.includes(7) && bytes.includes(9)) throw new TypeError("broken");
    });
    let message = "";
    try {
      broken.run(100_000);
    } catch (error) {
      message = String(error);
    }
    assert(/: (?:0709|0907)\b/.test(message), message);
    assertLess(message.length, 300);
  },
});
