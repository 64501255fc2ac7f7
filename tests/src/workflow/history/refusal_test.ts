// The class of a stored refusal.

import { assertEquals, assertStringIncludes } from "@std/assert";
import { Rejection } from "../../../../mod.ts";
import { test } from "../../../support/pure.ts";
import { type Code, outcomeOf } from "../jobs.ts";

test("a step's Rejection keeps its subclass in the process that threw it, even with a short class name", async () => {
  class Ab extends Rejection {
    get advice(): string {
      return "later";
    }
  }
  const code: Code = (_, { step }) =>
    step("call", () => Promise.reject(new Ab("No"))).catch((error) => [error.advice, error instanceof Ab]);
  assertEquals(await outcomeOf(code), 'done: ["later",true]');
});

test("reading a getter of a stored Rejection of unknown class holds the workflow, unless instanceof comes first", async () => {
  // Two classes of one name leave only that name, as a restart does.
  const declare = (n: number) =>
    class Busy extends Rejection {
      get advice(): number {
        return n;
      }
    };
  const [First, Second] = [declare(1), declare(2)];
  const code = (read: (error: InstanceType<typeof First>) => unknown): Code => async (_, { step }) => {
    await step("first", () => Promise.reject(new First("No"))).catch(String);
    return await step("second", () => Promise.reject(new Second("No"))).catch(read);
  };
  assertEquals(await outcomeOf(code((error) => error instanceof Second && error.advice)), "done: 2");
  assertStringIncludes(
    await outcomeOf(code((error) => error.advice)),
    'held: its code has failed: Cannot read "advice"',
  );
});
