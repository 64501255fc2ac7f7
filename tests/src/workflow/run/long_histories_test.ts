// Long loops and wide fan-outs. These tests count work instead of timing it.

import { assert, assertEquals, assertStringIncludes } from "@std/assert";
import { MemoryStore } from "../../../../src/durable/mod.ts";
import { backendOf } from "../../../../src/store/store.ts";
import { History } from "../../../../src/workflow/history/history.ts";
import {
  addOpen,
  isOpen,
  type OpenCommand,
  removeOpen,
  sliceContainingWaits,
} from "../../../../src/workflow/history/open.ts";
import { WAITS_MAX } from "../../../../src/workflow/limits.ts";
import { interceptedStore } from "../../../../src/testing/intercepted_store.ts";
import { test } from "../../../support/pure.ts";
import { forSeeds } from "../../../support/seeded.ts";
import { live } from "../jobs.ts";

const newWorld = () => ({ store: new MemoryStore({ forgets: false }) });

test("the number of replays does not grow with the length of a workflow's wait loop", async () => {
  const replaysOf = async (count: number) => {
    let replays = 0;
    await live(async (_, { sleep, receive }) => {
      replays++;
      for (let n = 0; n < count; n++) await sleep(10).then(() => receive("note"));
    }, async (job, clock) => {
      await job.start(1);
      for (let n = 0; n < count; n++) await clock.advance(20).then(() => job.send({ type: "note", text: "" }));
      await job.result();
    }, newWorld());
    return replays;
  };
  assertEquals(await replaysOf(200), await replaysOf(20));
});

test("a workflow that waits too often without again() is held, and can be cancelled", async () => {
  await live(async (_, { step, sleep }) => {
    for (let n = 0; n < WAITS_MAX; n++) sleep(1_000);
    await step("within the limit", () => {});
    await sleep(1);
  }, async (job, clock) => {
    await job.start(1);
    await clock.advance(1);
    const { kind, done, error } = await job.status();
    assertEquals([kind, done], ["held", 1]);
    assertStringIncludes(error!, "again()");
    await job.cancel();
    await clock.advance(1);
    assertEquals((await job.status()).kind, "undone");
  }, newWorld());
});

Deno.test("completing a step of a fan-out does not visit the other steps", () => {
  const history = new History();
  const names = Array.from({ length: 2_000 }, (_, n) => `${n}`);
  let visits = 0;
  history.open = names.map((name) => ({
    kind: "step",
    get name() {
      visits++;
      return name;
    },
  }));
  for (const name of names) history.settled({ outcomes: [{ name }] });
  assertEquals([history.done, history.open], [names.length, []]);
  assert(visits < 20 * names.length, `${visits} visits`);
});

test("the list of pending commands keeps waits in order, and behaves the same after a reload", async () => {
  const isWait = ({ kind }: OpenCommand) => kind !== "step";
  await forSeeds(10, (random) => {
    const make = (name: string): OpenCommand => ({ name, kind: random.pick(["step", "receive"]) });
    const model = Array.from({ length: 35 }, (_, n) => make(`stored ${n}`));
    const list = [...model];
    for (let n = 0; n < 100; n++) {
      const reloaded = [...list];
      const [gone] = model.splice(random.below(2 * model.length), 1);
      if (gone === undefined) model.push(make(`${n}`));
      for (const one of [list, reloaded]) {
        if (gone === undefined) addOpen(one, model.at(-1)!);
        else assert(removeOpen(one, gone.name) === gone && !isOpen(one, gone.name));
      }
      assertEquals(list, reloaded);
      assertEquals(sliceContainingWaits(list).filter(isWait), model.filter(isWait));
      assert(list.length === model.length && model.every(({ name }) => isOpen(list, name)));
    }
  });
});

test("a workflow takes one commit for its start and one for each step, and is unloaded when it has ended", async () => {
  const [commits, reads]: [number[], string[]] = [[], []];
  const store = interceptedStore(new MemoryStore({ forgets: false }), {
    commit: (commit, { turns }) => (commits.push(turns), commit()),
    call: (call, method) => (reads.push(method), call()),
  });
  await live(async (_, { step }) => await step("a", () => 1) + await step("b", () => 2), async (job, clock) => {
    await job.start(1);
    assertEquals(await job.result(), 3);
    assertEquals([commits, reads.filter((method) => method === "load").length], [[2, 1, 1], 1]);
    await clock.advance(1);
    assertEquals([await job.result(), await job.start(1)], [3, false]);
    assertEquals(reads.filter((method) => method === "load").length, 2);
  }, { store });
});

test("on a shared store, waiting for the result of a running workflow takes no round trip", async () => {
  const commits: number[] = [];
  const counted = interceptedStore(new MemoryStore({ forgets: false }), {
    commit: (commit, { turns }) => (commits.push(turns), commit()),
  });
  const store = { ...counted, "~engine": { ...backendOf(counted), exclusive: undefined } };
  const answer = Promise.withResolvers<number>();
  await live((_, { step }) => step("a", () => answer.promise), async (job, clock) => {
    await job.start(1);
    await clock.advance(1);
    const result = job.result();
    await clock.advance(1);
    answer.resolve(3);
    assertEquals([await result, commits], [3, [2, 1]]);
  }, { store });
});
