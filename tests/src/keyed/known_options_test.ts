// Options that a call does not know.

import { assertMatch } from "@std/assert";
import { workflow } from "../../../src/durable/mod.ts";
import { test } from "../../support/pure.ts";
import { type Code, outcomeOf } from "../workflow/jobs.ts";

const Kids = workflow<unknown, unknown>("kid" as never);

test("unknown options throw", async () => {
  const tries = { tries: 3 } as never;
  assertMatch(await outcomeOf((_, { call }) => call(Kids, "k", 1, tries)), /^held: .*call\(\) has no option "tries"/);
  const starts: Code = (_, { start }) => Reflect.apply(start, undefined, [Kids, "k", 1, { timeout: 1 }]);
  assertMatch(await outcomeOf(starts), /^held: .*start\(\) has no option "timeout"/);
  const steps: Code = (_, { step }) => step("s", () => 1, { retries: 3 } as never);
  assertMatch(await outcomeOf(steps), /^held: .*step\(\) has no option "retries": use tries/);
});
