import { assertEquals, assertInstanceOf } from "@std/assert";
import { Rejection } from "../../../../mod.ts";
import { test } from "../../../support/pure.ts";
import { live } from "../jobs.ts";

const refuse = (): never => {
  throw new Rejection("No");
};

test("step results keep undefined, NaN, Infinity and Rejections, and class instances become plain objects", async () => {
  class Point {
    x = 1;
  }
  const value = { tuple: [undefined, 1], numbers: [NaN, Infinity], point: new Point(), text: "~" };
  await live(
    async (_, { step }) => [await step("a", () => value as unknown), ...await Promise.allSettled([step("b", refuse)])],
    async (job) => {
      await job.start(1);
      const [first, { reason }] = await job.result() as [unknown, PromiseRejectedResult];
      assertEquals(first, { ...value, point: { x: 1 } });
      assertInstanceOf(reason, Rejection);
    },
  );
});
