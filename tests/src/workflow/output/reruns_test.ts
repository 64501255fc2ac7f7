// Which run a reader of output() gets when a key runs again.

import { assertEquals } from "@std/assert";
import { ActorSystem } from "../../../../mod.ts";
import { Entities, type WorkflowOptions } from "../../../../src/durable/mod.ts";
import { ManualClock } from "../../../../src/testing/spi.ts";
import { AuditedStore } from "../../../support/audited.ts";
import { test } from "../../../support/pure.ts";
import { Answers, Page } from "../../durable/feed/answers.ts";
import { delay } from "../jobs.ts";

const MINUTE = 60_000;

/** Hosts a chat that writes two parts of an answer, a second apart, and ends a second later. */
async function open(options: WorkflowOptions<string, string, never> = { rerun: "wait" }) {
  const clock = new ManualClock(1_000);
  const system = new ActorSystem({ clock, onUnobservedFailure: () => {} });
  const entities = await Entities.open(system, { store: new AuditedStore() });
  entities.host(Answers, (input, { step }) =>
    step("answer", async ({ output }) => {
      const question = typeof input === "string" ? input : (input as { type: string }).type;
      const writer = output.getWriter();
      if (question === "instant") return await writer.write("now").then(() => question);
      for (const part of question === "silent" ? [] : [1, 2]) {
        await delay(clock, 1_000);
        await writer.write(`${question}${part}`);
      }
      await delay(clock, 1_000);
      return question;
    }), options);
  return {
    clock,
    chat: entities.at(Answers, "a"),
    read: (before?: Page) => new Page(entities, "a", before),
    [Symbol.asyncDispose]: () => entities.close().then(() => system.shutdown()),
  };
}

/** The chunks, the resets and the result that a page has got. */
function textOf({ items }: Pick<Page, "items">): string {
  return items.flatMap((item) => {
    if (item.type === "wrote") return item.chunks;
    if (item.type === "ended") return `end ${item.result}`;
    return item.type === "reset" ? "reset" : [];
  }).join();
}

test("a reader stays with its run if another start arrives before the first write", async () => {
  await using app = await open();
  await app.chat.start("A");
  const page = app.read();
  await app.clock.advance(500);
  await app.chat.start("B");
  await app.clock.advance(MINUTE);
  assertEquals(textOf(page), "A1,A2,end A");
});

test("a reader that resumes while another run is pending gets the rest of its own run", async () => {
  await using app = await open();
  await app.chat.start("A");
  const interrupted = app.read();
  await app.clock.advance(1_500);
  await interrupted.close();
  await app.chat.start("B");
  const resumed = app.read(interrupted);
  await app.clock.advance(MINUTE);
  assertEquals(textOf(resumed), "A1,A2,end A");
});

test("a reader of a run that writes nothing gets a reset before the output of the next run", async () => {
  await using app = await open();
  await app.chat.start("silent");
  const page = app.read();
  await app.clock.advance(500);
  await app.chat.start("B");
  await app.clock.advance(MINUTE);
  assertEquals(textOf(page), "reset,B1,B2,end B");
});

test("a reader that opens while runs are pending gets only the last of them", async () => {
  await using app = await open({ rerun: "send" } as never);
  for (const type of ["A", "B", "C"]) await app.chat.start({ type } as never);
  const page = app.read();
  await app.clock.advance(MINUTE);
  assertEquals(textOf(page), "C1,C2,end C");
});

test("a reader of a run that is replaced or debounced before its first write gets the next, without a reset", async () => {
  for (const options of [{ rerun: "replace" }, { rerun: "wait", delay: 800 }] as const) {
    await using app = await open(options);
    await app.chat.start("A");
    const page = app.read();
    await app.clock.advance(500);
    await app.chat.start("B");
    await app.clock.advance(MINUTE);
    assertEquals(textOf(page), "B1,B2,end B");
  }
});

test("a reader with the cursor of an erased run gets one reset, and then the pending run", async () => {
  await using app = await open();
  await app.chat.start("A");
  const first = app.read();
  await app.clock.advance(MINUTE);
  await app.chat.start("B");
  await app.clock.advance(1_500);
  await app.chat.start("C");
  const resumed = app.read(first);
  await app.clock.advance(MINUTE);
  assertEquals(textOf({ items: resumed.items.slice(first.items.length) }), "reset,C1,C2,end C");
});

for (const gapMs of [0, 5]) {
  test(`a reader ends if its output is replaced before it subscribes, ${gapMs} ms after the first write`, async () => {
    await using app = await open();
    await app.chat.start("silent");
    // The stream has no buffer, so the reader waits at its reset, with the id of the second run's output.
    const output = app.chat.output();
    const reader = output.getReader();
    const first = reader.read();
    await app.clock.advance(500);
    await app.chat.start("instant");
    await app.clock.advance(500);
    assertEquals((await first).value, { type: "reset" });
    await app.clock.advance(gapMs);
    await app.chat.start("instant");
    await app.clock.advance(1_000);
    reader.releaseLock();
    let items: Page["items"] = [];
    Array.fromAsync(output).then((all) => items = all);
    await app.clock.advance(MINUTE);
    assertEquals(textOf({ items }), "now,end instant");
  });
}
