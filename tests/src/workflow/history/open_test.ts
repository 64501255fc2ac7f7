// The index of the commands without an outcome.

import { assert } from "@std/assert";
import { addOpen, findOpen, type OpenCommand, removeOpen } from "../../../../src/workflow/history/open.ts";
import { forSeeds } from "../../../support/seeded.ts";

Deno.test("findOpen() finds each pending command by name in a long list", { permissions: "none" }, async () => {
  await forSeeds(10, (random) => {
    const [list, expected] = [[] as OpenCommand[], new Map<string, OpenCommand>()];
    for (let n = 0; n < 3_000; n++) {
      const name = `${random.below(300)}`;
      assert(findOpen(list, name) === expected.get(name));
      // The list grows and shrinks in turns.
      const isGrowing = n % 1_500 < 500;
      if (expected.has(name)) {
        assert(removeOpen(list, name) === expected.get(name));
        expected.delete(name);
      } else if (isGrowing) {
        expected.set(name, { name, kind: random.pick(["step", "step", "sleep"] as const) });
        addOpen(list, expected.get(name)!);
      }
    }
  });
});
