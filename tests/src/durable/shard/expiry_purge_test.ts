import { assertEquals } from "@std/assert";
import { HOUSEKEEPING_MS } from "../../../../src/keyed/limits.ts";
import { ExpiryPurge } from "../../../../src/durable/shard/expiry_purge.ts";
import { test } from "../../../support/pure.ts";

test("runIfDue() purges at its first call, and then once for each period", () => {
  const purgedAt: number[] = [];
  let now = 0;
  const tidy = (at: number) => Promise.resolve(void purgedAt.push(at));
  const purge = new ExpiryPurge({ tidy }, () => now, () => {});
  for (now of [0, HOUSEKEEPING_MS - 1, HOUSEKEEPING_MS, HOUSEKEEPING_MS + 1]) purge.runIfDue();
  assertEquals(purgedAt, [0, HOUSEKEEPING_MS]);
});

test("runIfDue() passes the error of a purge to its callback", async () => {
  const failed = Promise.withResolvers<unknown>();
  new ExpiryPurge({ tidy: () => Promise.reject("full disk") }, () => 0, failed.resolve).runIfDue();
  assertEquals(await failed.promise, "full disk");
});
