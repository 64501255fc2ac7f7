// Runs that were stored while they were lenient end as they would have. All that begins later is strict.

import { assertEquals } from "@std/assert";
import { ActorSystem } from "@cinema/cinema";
import { Entities, SqliteStore, type WorkflowRef } from "@cinema/cinema/durable";
import { ManualClock } from "@cinema/cinema/testing";
import { inFolder } from "../../../support/folder.ts";
import { needs } from "../../../support/permissions.ts";
import { Declared, Delayed, type Effects, hostStories, Queued, START, Stories } from "../fixtures/lenient.ts";

needs("read", "write");

interface World {
  readonly entities: Entities;
  readonly clock: ManualClock;
  /** A workflow's status, the result that a caller has got, and the steps that have run since the import. */
  outcomeOf(kind: typeof Stories, key: string): Promise<string>;
}

function withFixture(name: string, act: (world: World) => Promise<void>): Promise<void> {
  return inFolder(async (folder) => {
    await using store = await SqliteStore.open(`${folder}/store.db`, { durability: "crash" });
    await store.import((await Deno.open(new URL(`../fixtures/${name}.jsonl`, import.meta.url))).readable);
    const clock = new ManualClock(START + 10_000);
    await using system = new ActorSystem({ clock, onUnobservedFailure: () => {} });
    await using entities = await Entities.open(system, { store });
    const effects: Effects = {};
    hostStories(entities, effects, false);
    const outcomeOf: World["outcomeOf"] = async (kind, key) => {
      const run = entities.at(kind, key);
      const result = run.result({ timeout: 1_000 }).then((value) => ` with ${value}`, () => "");
      await clock.advance(1_000);
      return `${(await run.status()).kind}${await result}: ${effects[key]?.join(", ") ?? "no steps"}`;
    };
    await act({ entities, clock, outcomeOf });
  });
}

function go(run: WorkflowRef<number, unknown, { type: "go" }>): Promise<unknown> {
  return run.send({ type: "go" }).catch(() => "It is ending");
}

/** What 9f31d699 makes of the fixture. */
const OUTCOMES: Record<string, string> = {
  "waits for a message": "done with undefined: b",
  "is in a step": "done with undefined: a, b",
  "has a message in its inbox": "done with go: a",
  "has raced an async helper": "done with undefined: b",
  "has read new Date()": "done with undefined: b",
  "has slept until Unix seconds": "done with go: no steps",
  "is cleaning up after a cancel": "undone: flush, unlock",
  "has returned, with steps left": "done with undefined: a, b",
  "has called again(), with a step left": "done with undefined: a, b, second round",
  "is undoing after a Rejection": "undone: undo a",
  "is undoing after a cancel, and has dropped a sleep": "undone: undo a",
  "is held for a step that it does not await": "held: no steps",
  "has a cancel that its code has not seen": "undone: flush, unlock",
  "gets its cancel later": "undone: flush, unlock",
  "returns later, with steps left": "done with undefined: a, b",
  "sleeps until Unix seconds later": "done with undefined: no steps",
  "catches a bug of a helper later": "done with caught: b",
  "has skipped a sleepUntil in a replay": "done with undefined: b",
  "is held for a step behind a sleep": "held: no steps",
  "returns later, before a sleep that sets a flag": "done with false: no steps",
  "returns later, and loses a refusal": "held: no steps",
  "returns later, and leaves a step that keeps failing": "running with early: no steps",
  "receives after its deadline": "done with go: no steps",
};

Deno.test("stored lenient runs end as they would have, also those that were queued or delayed", () =>
  withFixture("lenient", async ({ entities, clock, outcomeOf }) => {
    await entities.at(Stories, "has a cancel that its code has not seen").resume();
    await entities.at(Stories, "gets its cancel later").cancel();
    for (const key of Object.keys(OUTCOMES)) if (!key.includes("inbox")) await go(entities.at(Stories, key));
    for (const key of ["admitted", "waiting"]) await go(entities.at(Queued, key));
    await clock.advance(60_000);
    const outcomes: Record<string, string> = {};
    for (const key of Object.keys(OUTCOMES)) outcomes[key] = await outcomeOf(Stories, key);
    assertEquals(outcomes, OUTCOMES);
    assertEquals(await outcomeOf(Queued, "waiting"), "done with undefined: a, b");
    assertEquals(await outcomeOf(Delayed, "delayed"), "done with undefined: a, b");
  }));

Deno.test("stored strict runs stay strict, and one that has its result is not held for the work that it loses", () =>
  withFixture("lenient", async ({ entities, clock, outcomeOf }) => {
    await entities.at(Declared, "running").cancel();
    await clock.advance(1_000);
    await go(entities.at(Declared, "returned"));
    assertEquals(
      { cancelled: await outcomeOf(Declared, "running"), returned: await outcomeOf(Declared, "returned") },
      { cancelled: "undone: no steps", returned: "done with early: a, c" },
    );
  }));

Deno.test("the next round, the next run, a child and a fork of a lenient run are strict", () =>
  withFixture("lenient", async ({ entities, clock, outcomeOf }) => {
    await go(entities.at(Stories, "begins again later"));
    await go(entities.at(Stories, "starts a child later"));
    await entities.at(Stories, "has ended with steps after its return").fork("fork");
    await clock.advance(60_000);
    await entities.at(Delayed, "delayed").start(START);
    await clock.advance(60_000);
    assertEquals(
      {
        round: await outcomeOf(Stories, "begins again later"),
        run: await outcomeOf(Delayed, "delayed"),
        child: await outcomeOf(Stories, "child"),
        fork: await outcomeOf(Stories, "fork"),
      },
      { round: "held: a", run: "held: a, b, a", child: "held: a", fork: "held: a" },
    );
  }));

Deno.test("a fork that copies the return of a lenient run continues the steps that followed it", () =>
  withFixture("lenient", async ({ entities, outcomeOf }) => {
    const key = "has ended with steps after its return";
    await entities.at(Stories, key).fork(`fork: ${key}`, { from: "c" });
    assertEquals(await outcomeOf(Stories, `fork: ${key}`), "done with undefined: c");
  }));

Deno.test("stored runs with the flag beganStrict are strict in a kind without the option", () =>
  withFixture("began_strict", async ({ entities, outcomeOf }) => {
    await entities.at(Stories, "gets its cancel later").cancel();
    await go(entities.at(Stories, "returns later, with steps left"));
    assertEquals(
      {
        cancelled: await outcomeOf(Stories, "gets its cancel later"),
        returned: await outcomeOf(Stories, "returns later, with steps left"),
        repeated: await outcomeOf(Stories, "begins again later"),
      },
      { cancelled: "undone: no steps", returned: "held: a", repeated: "held: a" },
    );
  }));

Deno.test("a stored run whose result waits for an unawaited step refuses messages, until it is held", () =>
  withFixture("began_strict", async ({ entities, outcomeOf }) => {
    const key = "has returned, with steps left";
    const run = entities.at(Stories, key);
    const before = await go(run);
    await run.resume();
    assertEquals(
      { before, outcome: await outcomeOf(Stories, key), after: await go(run) },
      { before: "It is ending", outcome: "held: a", after: undefined },
    );
  }));
