// Workflow code that is not deterministic, or that has changed while its workflows were running.

import { assertEquals } from "@std/assert";
import { ManualClock } from "../../../../src/testing/spi.ts";
import { AuditedStore } from "../../../support/audited.ts";
import { test } from "../../../support/pure.ts";
import { type Code, endOf, Jobs, live } from "../jobs.ts";

test("MemoryStore detects non-deterministic workflow code by replay, and the workflow is held", async () => {
  let calls = 0;
  const cases: readonly [code: Code, expected: string][] = [
    [async (_, { step }) => {
      await step("a", () => 1);
      await step(`b ${calls++}`, () => 1);
      return await step("c", () => 2);
    }, 'held: its code asks for "b 1", where it asked for "b 0" before'],
    [async (_, { step }) => {
      await step("a", () => 1);
      return await step(calls++ % 2 === 0 ? "b" : "c", () => 1);
    }, 'held: its code asks for "c", where it asked for "b" before'],
  ];
  for (const [code, expected] of cases) {
    calls = 0;
    assertEquals(await endOf(code), expected);
  }
});

test("changed code continues a compatible history and is held on an incompatible one, unless the older code is kept", async () => {
  const first: Code = async (_, { step }) => {
    await step("deposit", () => 1);
    await step("charge", () => 9);
    return await step("ship", () => "shipped");
  };
  const changes: readonly [name: string, code: Code, expected: string][] = [
    ["the inside of a step", async (_, { step }) => {
      await step("deposit", () => 1);
      await step("charge", () => 10);
      return await step("ship", () => "shipped otherwise");
    }, "shipped otherwise"],
    ["a step more after it", async (_, { step }) => {
      await step("deposit", () => 1);
      await step("charge", () => 9);
      await step("ship", () => "shipped");
      return await step("thank", () => "thanked");
    }, "thanked"],
    ["a step more before it", async (_, { step }) => {
      await step("deposit", () => 1);
      await step("fee", () => 2);
      await step("charge", () => 9);
      return await step("ship", () => "shipped");
    }, 'its code asks for "fee", where it asked for "charge" before'],
    ["a step less", async (_, { step }) => {
      await step("deposit", () => 1);
      return await step("ship", () => "shipped");
    }, 'its code asks for "ship", where it asked for "charge" before'],
    [
      "nothing more",
      async (_, { step }) => await step("deposit", () => 1),
      'its code does not ask for "charge" any more',
    ],
  ];
  for (const [name, code, expected] of changes) {
    const store = new AuditedStore();
    const clock = new ManualClock();
    // The parcel service is down when new code is deployed.
    const down: Code = async (_, { step }) => {
      await step("deposit", () => 1);
      await step("charge", () => 9);
      return await step("ship", (): string => {
        throw new Error("503");
      });
    };
    await live(down, async (job) => {
      await job.start(1);
      await clock.advance(1_000);
    }, { store, clock });
    const after = await live(code, async (job, _, entities) => {
      await clock.advance(100_000);
      const { kind, error } = await job.status();
      if (kind === "done") return await job.result();
      assertEquals([...entities.held(Jobs)], [{ key: "a", error: error! }], name);
      return error;
    }, { store, clock });
    assertEquals(`${after}`.split(". If the code")[0], expected, name);
  }
  const store = new AuditedStore();
  await live(first, async (job) => void await job.start(1), { store });
  const second: Code = async (_, { step }) => await step("other", () => "by other code");
  assertEquals(
    await live(second, (job) => job.result(), { store, options: { version: "1", older: { 0: first } } }),
    "shipped",
  );
  assertEquals(
    await live(second, async (_, __, entities) => {
      const other = entities.at(Jobs, "b");
      await other.start(1);
      return await other.result();
    }, { store, options: { version: "1", older: { 0: first } } }),
    "by other code",
  );
});
