import { assertEquals, assertLess } from "@std/assert";
import type { Addr, SendResult } from "../../../../mod.ts";
import { WAITING_MAX } from "../../../../src/base/limits.ts";
import { test } from "../../../support/pure.ts";
import { act, type Do, hang, Stage } from "../../../support/scripted.ts";

const nothing = act(() => {});

function burst(to: Addr<Do>, length: number): Promise<SendResult[]> {
  return Promise.all(Array.from({ length }, () => to.doSend(nothing)));
}

test("a burst of tells waits beyond the default maxWaiting, also a second time", async () => {
  await using stage = new Stage();
  const table = await stage.spawn("table");
  for (const length of [12_000, 30_000]) {
    assertEquals(new Set(await burst(table, length)), new Set(["sent"]));
    await stage.clock.settle();
  }
});

test("a burst of tells does not exceed a maxWaiting that the program has set", async () => {
  await using stage = new Stage();
  const table = await stage.spawn("table", {}, { maxWaiting: WAITING_MAX });
  const results = await burst(table, 12_000);
  assertEquals(results.filter((result) => result === "sent").length, WAITING_MAX + 256);
});

test("a flood that lasts for many turns of the event loop is refused", async () => {
  await using stage = new Stage();
  const sink = await stage.spawn("sink");
  sink.doSend(act(hang));
  for (let second = 0; second < 15; second++) {
    burst(sink, 2_000);
    await stage.clock.advance(1_000);
  }
  assertLess(-sink.desiredSize!, 2 * WAITING_MAX + 2_001);
});
