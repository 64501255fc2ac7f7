// Versions of the code, and the ways out for a workflow that fits none.

import { assertEquals, assertRejects, assertStringIncludes } from "@std/assert";
import { Rejection } from "../../../../mod.ts";
import { ManualClock } from "../../../../src/testing/spi.ts";
import { test } from "../../../support/pure.ts";
import { AuditedStore } from "../../../support/audited.ts";
import { at, type Code, Jobs, live, newWorld, repairsOf } from "../jobs.ts";

const undone: string[] = [];
const codeOf = (name: string, result = name): Code => async (_, { step, receive }) => {
  await step(name, () => {}, { undo: () => undone.push(name) });
  await receive("note");
  return result;
};
const NOTE = { type: "note", text: "" } as const;

function begin(key: string, code: Code, world: Parameters<typeof live>[2]): Promise<void> {
  return live(code, (_, clock, entities) => at(entities, key).start(1).then(() => clock.settle()), world);
}

test("a workflow keeps its named version when older ones are removed", async () => {
  const world = newWorld();
  const [first, may, june] = ["first", "may", "june"].map((name) => codeOf("same", name));
  await begin("first", first!, world);
  await begin("may", may!, { ...world, options: { version: "may", older: { 0: first } } });
  await live(june!, async (_, clock, entities) => {
    for (const key of ["first", "may"]) await at(entities, key).send(NOTE);
    assertEquals([await at(entities, "may").result(), (await at(entities, "may").status()).version], ["may", "may"]);
    await clock.settle();
    assertStringIncludes((await at(entities, "first").status()).error!, 'it runs version "0"');
    await assertRejects(() => at(entities, "first").retry({ version: "july" }), TypeError, 'has only "may", "june"');
    await at(entities, "first").retry({ version: "june" });
    assertEquals(await at(entities, "first").result(), "june");
  }, { ...world, options: { version: "june", older: { may } } });
});

test("a workflow that matches no code version stays held through a cancel and a restart, until it is terminated", async () => {
  const world = newWorld();
  await begin("a", codeOf("first"), world);
  await live(codeOf("second"), (job, clock) => job.cancel().then(() => clock.settle()), world);
  await live(codeOf("second"), async (job) => {
    assertEquals((await job.status()).kind, "held");
    const result = assertRejects(() => job.result(), Rejection, "Refunded by hand");
    assertEquals([await job.terminate("Refunded by hand"), await job.terminate()], [true, false]);
    await result;
    const { kind, isTerminated } = await job.status();
    assertEquals([kind, isTerminated, undone], ["undone", true, []]);
  }, world);
});

test("host() throws for inconsistent version and older options", async () => {
  const code = codeOf("a");
  const host = (options: object) => live(code, () => Promise.resolve(), { options });
  await assertRejects(() => host({ older: { may: code } }), TypeError, "name the current one");
  await assertRejects(() => host({ version: "may", older: { may: code } }), TypeError, "also in older");
  await assertRejects(() => host({ version: "1", older: [code] }), TypeError, "must name its versions");
  await assertRejects(() => host({ version: 2 }), TypeError, "non-empty string");
});

test("a sleep that replays in place of a removed shorter sleep still lasts its full duration", async () => {
  const world = newWorld();
  await begin("a", (_, { sleep }) => sleep(1_000).then(() => sleep(60_000)), world);
  for (const [ms, kind] of [[30_000, "running"], [29_999, "running"], [1, "done"]] as const) {
    await live((_, { sleep }) => sleep(60_000), async (job, clock) => {
      await clock.advance(ms);
      assertEquals((await job.status()).kind, kind);
    }, world);
  }
});

test("a receive() whose match option differs on replay holds the workflow", async () => {
  const matching = (text: string): Code => (_, { receive }) => receive("note", { match: { text } });
  const world = newWorld();
  await begin("a", matching(""), world);
  await live(matching("other"), async (job, clock) => {
    await job.send(NOTE);
    await clock.settle();
    assertStringIncludes((await job.status()).error!, "another match");
  }, world);
});

test("a second cancel undoes a workflow that matches no code version, unless an undo is missing", async () => {
  for (const hasUndo of [false, true]) {
    const effects: string[] = [];
    const codeWith = (name: string): Code => async (_, { step, receive }) => {
      await step("lock", () => {}, { undo: () => effects.push("unlocked") });
      await step(name, () => {}, hasUndo ? { undo: () => {} } : {});
      await receive("note");
    };
    const world = newWorld();
    await begin("a", codeWith("old"), world);
    await live(codeWith("new"), async (job, clock) => {
      for (const _ of [1, 2]) await job.cancel().then(() => clock.settle());
      assertEquals([(await job.status()).kind, effects], hasUndo ? ["held", []] : ["undone", ["unlocked"]]);
    }, world);
  }
});

test("an undefined entry in `older` retires a version", async () => {
  const world = { store: new AuditedStore(), clock: new ManualClock() };
  const codeOf = (name: string): Code => async (_, { sleep, step }) => {
    await sleep(1_000);
    return await step(name, () => name);
  };
  const [first, second, third] = ["first", "second", "third"].map(codeOf);
  const begin = (key: string, code: Code, version: string) =>
    live(code, async (_, clock, entities) => {
      await at(entities, key).start(1);
      await clock.advance(1);
    }, { ...world, options: { version } });
  await begin("a", first!, "0");
  await begin("b", second!, "1");
  await live(third!, async (_, clock, entities) => {
    await clock.advance(2_000);
    assertEquals(await at(entities, "b").result(), "second");
    const error = 'it runs version "0", but this process has only "1", "2": add that version to older, ' +
      "or call retry({ version }) or terminate()";
    assertEquals([...entities.held(Jobs)], [{ key: "a", error }]);
  }, { ...world, options: { version: "2", older: { 0: undefined, 1: second } } });
});

test("retry({ version }) reports no repair for a workflow that has ended", async () => {
  await live(() => Promise.resolve(), async (job, clock, entities) => {
    const repairs = repairsOf(entities);
    await job.start(1);
    await clock.settle();
    const isRetried = await job.retry({ version: "0" });
    await clock.settle();
    assertEquals({ isRetried, repairs }, { isRetried: false, repairs: [] });
  });
});
