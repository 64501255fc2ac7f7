import { assertEquals, assertRejects } from "@std/assert";
import { Rejection } from "../../../../mod.ts";
import { test } from "../../../support/pure.ts";
import { live } from "../jobs.ts";

test("steps may have any name, and repeated names are kept distinct", async () => {
  const names = [
    "a",
    "a",
    "a#2",
    "a",
    "~undo a",
    "~sleep",
    "__proto__",
    "constructor",
    "",
    "\ud800 \0 \n😀",
    "x".repeat(9_999),
  ];
  const undone: string[] = [];
  await live(async (_, { step, sleep }) => {
    for (const [n, name] of names.entries()) await step(name, () => n, { undo: (n) => void undone.push(names[n!]!) });
    await sleep(1);
    throw new Rejection("No");
  }, async (job, clock) => {
    await job.start(1);
    await clock.advance(10);
    await assertRejects(() => job.result(), Rejection, "No");
    assertEquals((await job.status()).done, names.length);
  });
  assertEquals(undone, names.toReversed());
});
