// `skip()` with a `Rejection` fails a step or a call, as if it had thrown that.

import { assertEquals, assertRejects } from "@std/assert";
import { Rejection } from "../../../../mod.ts";
import { test } from "../../../support/pure.ts";
import { type Code, Jobs, live, repairsOf, statuses } from "../jobs.ts";

const MINUTE = 60_000;
const fail = () => Promise.reject(new Error("503"));

class NoParcel extends Rejection<{ depot: number }> {}
const NO_PARCEL = new NoParcel("No parcel", { depot: 7 });

test("the code of a failing step or a call catches the operator's Rejection, and no undo runs", async () => {
  const undo = () => Promise.reject(new Rejection("Must not run"));
  const codes: Readonly<Record<string, Code>> = {
    ship: (_, { step }) => step("ship", fail, { undo }),
    "call job/b": (input, { call, receive }) => input === 1 ? call(Jobs, "b", 2, { undo }) : receive("note"),
  };
  for (const [name, code] of Object.entries(codes)) {
    const catching: Code = (input, ctx) => code(input, ctx).catch((error) => error instanceof NoParcel && error.detail);
    await live(catching, async (job, clock, entities) => {
      const repairs = repairsOf(entities);
      await job.start(1);
      await clock.advance(MINUTE);
      assertEquals(await job.skip(name, NO_PARCEL), true);
      await clock.advance(MINUTE);
      assertEquals(await job.skip(name, NO_PARCEL), false);
      assertEquals(
        { result: await job.result(), history: await statuses(job), repairs },
        { result: { depot: 7 }, history: [`${name}: refused`], repairs: [`skip a ${name} No parcel`] },
      );
    });
  }
});

test("skip() with a Rejection undoes a step that has saved progress, and does not wait for that undo", async () => {
  let isUp = false;
  const code: Code = (_, { step }) => step("import", ({ save }) => save(1).then(fail), { undo: () => isUp || fail() });
  await live(code, async (job, clock) => {
    await job.start(1);
    await clock.advance(MINUTE);
    assertEquals(await job.skip("import", NO_PARCEL), true);
    await clock.advance(MINUTE);
    assertEquals(await statuses(job), ["import: undoing"]);
    isUp = true;
    await clock.advance(2 * MINUTE);
    await assertRejects(() => job.result(), NoParcel);
  });
});

test("skip() with a Rejection never completes an undo", async () => {
  const codes: Readonly<Record<string, Code>> = {
    charge: (_, { step }) => step("charge", () => {}, { undo: fail }).then(() => Promise.reject(new Rejection("No"))),
    "undo race.0/charge": (_, { race, sleep, step }) =>
      race([() => step("charge", () => {}, { undo: fail }).then(() => sleep(MINUTE)), () => sleep(1_000)]),
  };
  for (const [name, code] of Object.entries(codes)) {
    await live(code, async (job, clock) => {
      await job.start(1);
      await clock.advance(MINUTE);
      await assertRejects(() => job.skip(name, NO_PARCEL, { isUndo: true }), TypeError, "an undo cannot fail");
      const answers = { withRejection: await job.skip(name, NO_PARCEL), without: await job.skip(name) };
      assertEquals(answers, { withRejection: false, without: true });
    });
  }
});
