// Conflicts of `transaction` steps, with a fake database. `tests/postgres/transaction_errors_test.ts` has a real one.

import { assert, assertEquals, assertLess, assertMatch } from "@std/assert";
import { Rejection } from "../../../../mod.ts";
import type { Database } from "../../../../src/durable/mod.ts";
import { test } from "../../../support/pure.ts";
import { at, type Code, type Job, live, newWorld } from "../jobs.ts";

const MINUTE = 60_000;
const fake: Database<null> = (run) => run(null);
const sqlError = (code: string, routine?: string) => Object.assign(new Error(`SQLSTATE ${code}`), { code, routine });
const conflict = () => sqlError("40001", "ExecUpdate");

/** Runs a transaction that throws what `errorOf` returns for each call, and gives the times of its calls. */
async function callsOf(errorOf: (call: number) => unknown, options: { tries: number; timeout?: number }) {
  const world = newWorld();
  const calls: { at: number; attempt: number }[] = [];
  const code: Code = (_, { transaction }) =>
    transaction("book", fake, (_, { attempt }) => {
      const error = errorOf(calls.push({ at: world.clock.now(), attempt }));
      if (error) throw error;
    }, options);
  const status = await live(code, async (job, clock) => {
    await job.start(1);
    await clock.advance(MINUTE);
    return await job.status();
  }, world);
  return { calls, status };
}

test("a serialization failure or a deadlock is repeated within the attempt, even if a query builder wraps it", async () => {
  const errors = [conflict(), sqlError("40P01", "DeadLockReport"), new Error("Failed query", { cause: conflict() })];
  const { calls, status } = await callsOf((call) => errors[call - 1], { tries: 2 });
  assertEquals(
    { attempts: calls.map(({ attempt }) => attempt), kind: status.kind },
    { attempts: [1, 1, 1, 1], kind: "done" },
  );
  assertLess(calls.at(-1)!.at, 200);
});

test("a conflict is found behind several wrappers, also if they have a code of their own", async () => {
  const wrap = (cause: Error, code?: string) => Object.assign(new Error("Failed", { cause }), code && { code });
  const errors = [wrap(wrap(conflict())), wrap(conflict(), "RUNTIME.COMMIT_FAILED"), wrap(wrap(conflict()), "40001")];
  const { calls } = await callsOf((call) => errors[call - 1], { tries: 2 });
  assertEquals(calls.map(({ attempt }) => attempt), [1, 1, 1, 1]);
});

test("an error that is its own cause, or wraps a Rejection of a conflict, uses up a try", async () => {
  const circular = new Error("Failed");
  circular.cause = circular;
  const wrapped = new Error("Failed", { cause: Object.assign(new Rejection("Taken"), { cause: conflict() }) });
  for (const error of [circular, wrapped]) {
    const { calls } = await callsOf((call) => call === 1 && error, { tries: 2 });
    assertEquals(calls.slice(1).filter(({ attempt }) => attempt === 1), []);
  }
});

test("a lasting conflict fails its attempt with its own error, within 10 s and half of the timeout", async () => {
  for (const [timeout, limitMs] of [[MINUTE, 10_000], [2_000, 1_000]] as const) {
    const { calls, status } = await callsOf(conflict, { tries: 2, timeout });
    const last = calls.findLast(({ attempt }) => attempt === 1)!;
    assert(last.at < limitMs && last.at >= limitMs - 1_000, `The last repeat was at ${last.at} ms`);
    assertMatch(`${status.kind}: ${status.error}`, /^undone: .*40001/);
  }
});

test("a conflict is not repeated with tries: 1", async () => {
  assertEquals((await callsOf(conflict, { tries: 1 })).calls.length, 1);
});

test("an error uses up a try unless the server has detected a conflict", async () => {
  const errors = [sqlError("23505", "_bt_check_unique"), sqlError("40001"), sqlError("40001", "exec_stmt_raise")];
  for (const error of errors) assertEquals((await callsOf(() => error, { tries: 3 })).calls.length, 3);
});

test("a Rejection that a conflict has caused is not repeated", async () => {
  const rejection = Object.assign(new Rejection("Taken"), { cause: conflict() });
  assertEquals((await callsOf(() => rejection, { tries: 3 })).calls.length, 1);
});

test("the losers of a conflict are repeated at different times", async () => {
  const world = newWorld();
  const losers = new Set<string>();
  const times = new Set<number>();
  await live((_, { key, transaction }) =>
    transaction("book", fake, () => {
      if (losers.has(key)) return void times.add(world.clock.now());
      losers.add(key);
      throw conflict();
    }), async (_, clock, entities) => {
    for (let key = 0; key < 10; key++) await at(entities, `${key}`).start(1);
    await clock.advance(100);
  }, world);
  assert(times.size >= 5, `Ten jobs were repeated at ${[...times]}`);
});

const STOPS: Record<string, (job: Job) => unknown> = {
  "a cancel": (job) => job.cancel(),
  "a pause": (job) => job.pause(),
  "the workflow's timeout": () => {},
};

for (const [name, stop] of Object.entries(STOPS)) {
  test(`${name} ends the repeats of a conflicting transaction`, async () => {
    const world = { ...newWorld(), options: { strict: true, timeout: name.endsWith("timeout") ? 500 : undefined } };
    let commits = 0;
    const database: Database<null> = async (run) => {
      await run(null);
      if (world.clock.now() < 2_000) throw conflict();
      commits++;
    };
    await live((_, { transaction }) => transaction("charge", database, () => {}), async (job, clock) => {
      await job.start(1);
      await clock.advance(500);
      await stop(job);
      await clock.advance(MINUTE);
      assertEquals(commits, 0);
    }, world);
  });
}
