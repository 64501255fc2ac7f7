import { assertEquals, assertLess } from "@std/assert";
import { test } from "../../../../support/pure.ts";
import { act, Stage } from "../../../../support/scripted.ts";

function numbers(count: number): ReadableStream<number> {
  let next = 0;
  return new ReadableStream({ pull: (controller) => next < count ? controller.enqueue(next++) : controller.close() });
}

test("an attached stream and a full mailbox take turns, and each item is handled once and in order", async () => {
  await using stage = new Stage();
  const desk = await stage.spawn("desk", {}, { capacity: 16 });
  const items: number[] = [];
  let orders = 0;
  desk.doSend(act((ctx) => ctx.addStream(numbers(100), { item: (n) => ctx.sleep(1).then(() => items.push(n)) })));
  (async () => {
    for (let n = 0; n < 1_000; n++) await desk.doSend(act((ctx) => ctx.sleep(1).then(() => orders++)));
  })();
  await stage.clock.advance(150);
  assertLess(40, orders);
  assertLess(40, items.length);
  await stage.clock.advance(2_000);
  assertEquals({ items, orders }, { items: Array.from({ length: 100 }, (_, n) => n), orders: 1_000 });
});

test("an item of a stream waits for the messages that its actor has sent to itself before", async () => {
  await using stage = new Stage();
  const importer = await stage.spawn("importer");
  const seen: string[] = [];
  const save = act((ctx) => ctx.sleep(1).then(() => seen.push("save")));
  importer.doSend(act((ctx) =>
    ctx.addStream(numbers(3), {
      item: async () => {
        await ctx.sleep(1);
        seen.push("item");
        for (let n = 0; n < 5; n++) importer.doSend(save);
      },
    })
  ));
  await stage.clock.advance(100);
  assertEquals(seen, [1, 2, 3].flatMap(() => ["item", "save", "save", "save", "save", "save"]));
});
