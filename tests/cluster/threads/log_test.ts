import { assertEquals, assertMatch, assertRejects } from "@std/assert";
import { Threads } from "../../../cluster/threads/mod.ts";
import { needs } from "../../support/permissions.ts";
import { recordLog } from "../../support/recorded_log.ts";
import { ask, Clerks } from "./clerks.ts";
import "../../support/dirty_buffers.ts";

needs("read");

Deno.test("the main thread's logger gets the log records of worker threads, including final repeat counts", async () => {
  using log = recordLog();
  await using threads = await Threads.start(Clerks, { count: 1, data: {} });
  for (let i = 0; i < 3; i++) await assertRejects(() => ask(threads, "thread-1", "bug"));
  await threads.shutdown();
  assertEquals(log.records.map(({ code, repeats }) => [code, repeats]), [
    ["actor-failed", undefined],
    ["actor-failed", 2],
  ]);
  assertMatch((log.records[0]!.error as Error).stack!, /^RangeError: The clerk has a bug\n.*clerks\.ts/);
});
