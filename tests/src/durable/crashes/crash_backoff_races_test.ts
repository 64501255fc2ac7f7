// Orders of events around a postponement and its note.

import { assert, assertEquals, assertThrows } from "@std/assert";
import { Simulation } from "../../../../src/testing/mod.ts";
import { ActorSystem } from "../../../../mod.ts";
import { SEND_AGAIN } from "../../../../src/keyed/delivery.ts";
import { CrashBackoff } from "../../../../src/durable/crashes/crash_backoff.ts";
import { CrashNote } from "../../../../src/durable/crashes/crash_note.ts";
import { DeliveryRetries, Postponement } from "../../../../src/durable/delivery/delivery_retries.ts";
import { Outbox } from "../../../../src/durable/delivery/outbox.ts";
import { SuspectLog } from "../../../../src/durable/crashes/suspect_log.ts";
import { Entities, workflow } from "../../../../src/durable/mod.ts";
import type { Turn } from "../../../../src/store/turn.ts";
import { ManualClock } from "../../../../src/testing/spi.ts";
import { AuditedStore } from "../../../support/audited.ts";
import { test } from "../../../support/pure.ts";
import { recordLog } from "../../../support/recorded_log.ts";

const TELL = { position: 1, n: 0, target: "preview/ada", text: '{"type":"render"}', at: 1 };

/** A backoff whose leftovers have all outlasted `crashes`, and whether it counts this process as crashed. */
function backoffAfter(crashes: number): { backoff: CrashBackoff; isRecorded: () => boolean } {
  const clock = new ManualClock(1_000);
  let isRecorded = false;
  const note: Partial<CrashNote> = {
    openedAt: 1_000,
    lastCrashAt: 500,
    crashesSince: () => crashes,
    record: () => isRecorded = true,
    retract: () => isRecorded = false,
    clear: () => isRecorded = false,
  };
  const options = { clock, now: () => clock.now(), note: note as CrashNote, log: new SuspectLog(clock) };
  return { backoff: new CrashBackoff(options), isRecorded: () => isRecorded };
}

const OUTCOMES = [
  { what: "a tell left by the last crash is handled", crashes: 1, reply: undefined, isCounted: false },
  { what: "a tell left by the last crash must be sent again", crashes: 1, reply: SEND_AGAIN, isCounted: true },
  { what: "a newer tell is handled", crashes: 0, reply: undefined, isCounted: true },
];

for (const { what, crashes, reply, isCounted } of OUTCOMES) {
  test(`a crash with a leftover in flight ${isCounted ? "counts" : "does not count"} after ${what}`, async () => {
    const { backoff, isRecorded } = backoffAfter(crashes);
    backoff.run(TELL.target, TELL, () => new Promise(() => {}));
    await backoff.run(TELL.target, { ...TELL, n: 1 }, () => Promise.resolve(reply));
    assertEquals(isRecorded(), isCounted);
  });
}

/** A backoff whose note has one earlier crash, and the crashes of each note that it writes. */
async function backoffWithNote(): Promise<{ backoff: CrashBackoff; written: number[][] }> {
  const clock = new ManualClock(1_000);
  const now = () => clock.now();
  const written: number[][] = [];
  const note = new CrashNote({
    now,
    store: { answered: () => Promise.resolve({ answer: '{"opened":[500],"at":500}' }) },
    gate: { push: (_: string, turn: Turn) => written.push(JSON.parse(turn.answered!.answer).opened) },
  } as never);
  await note.afterRead(Promise.resolve());
  return { backoff: new CrashBackoff({ clock, now, note, log: new SuspectLog(clock) }), written };
}

test("concurrent leftovers write the note once, and then restore the earlier crashes", async () => {
  const { backoff, written } = await backoffWithNote();
  backoff.run("preview/slow", TELL, () => new Promise(() => {}));
  await Promise.all([0, 1, 2].map((n) => backoff.run(TELL.target, { ...TELL, n }, () => Promise.resolve())));
  assertEquals(written, [[500, 1_000], [500]]);
});

test("a backlog clears the note once, and a later leftover does not bring the crashes back", async () => {
  const { backoff, written } = await backoffWithNote();
  await Promise.all([0, 1, 2].map((n) => backoff.run(TELL.target, { ...TELL, n }, () => Promise.resolve())));
  await backoff.run(TELL.target, { ...TELL, n: 3, at: 700 }, () => Promise.resolve());
  assertEquals(written, [[500, 1_000], [], [1_000], []]);
});

test("an actor that has finished a message does not preserve the note by starting its next one", async () => {
  const { backoff, written } = await backoffWithNote();
  const slow = Promise.withResolvers<void>();
  const handled = backoff.run("preview/slow", TELL, () => slow.promise);
  await backoff.run(TELL.target, { ...TELL, n: 1 }, () => Promise.resolve());
  backoff.run(TELL.target, { ...TELL, n: 2 }, () => new Promise(() => {}));
  slow.resolve();
  await handled;
  assertEquals(written.at(-1), []);
});

for (const { actors, kept } of [{ actors: 1_000, kept: [] }, { actors: 1_001, kept: [500] }]) {
  test(`a finished backlog of ${actors} actors ${kept.length > 0 ? "keeps" : "clears"} the note`, async () => {
    const { backoff, written } = await backoffWithNote();
    const run = (n: number) => backoff.run(`preview/${n}`, TELL, () => Promise.resolve());
    await Promise.all(Array.from({ length: actors }, (_, n) => run(n)));
    assertEquals(written.at(-1), kept);
  });
}

test("close() ends a postponement whose retry is not yet scheduled, so no timer keeps the process alive", () => {
  using _log = recordLog();
  const { backoff } = backoffAfter(3);
  const postponement = assertThrows(() => backoff.run(TELL.target, TELL, () => Promise.resolve()), Postponement);
  backoff.close();
  assert(postponement.isOver);
});

test("a wait for a tell ends its postponement, even before the tell's queue has backed off", async () => {
  const clock = new ManualClock();
  const postponement = new Postponement("It may crash", clock, 60_000);
  const outbox = new Outbox({
    receiverLost: () => undefined,
    now: () => clock.now(),
    clock,
    timers: clock,
    store: { tells: () => Promise.resolve([]) },
    shard: undefined,
    busy: undefined,
    probe: undefined,
    emit: () => {},
    isHosted: () => true,
    deliver() {
      if (!postponement.isOver) throw postponement;
      return Promise.resolve();
    },
  });
  outbox.add([TELL]);
  await outbox.progress(TELL.target, Infinity);
  assertEquals(outbox.size, 0);
});

test("a workflow that has timed out during a downtime retries no step while the note is committed", async () => {
  using _log = recordLog();
  // With a constant delay, the scans find the timeout and the timer that resumes the workflow together.
  const sim = new Simulation({ delayMs: [1, 1] });
  const store = new AuditedStore();
  const Orders = workflow<void, void>("order");
  let attempts = 0;
  function charge(): void {
    attempts++;
    throw new Error("The bank is down");
  }
  const start = () =>
    sim.start("a", async (process) => {
      const entities = await Entities.open(new ActorSystem(process), { store: process.reach(store) });
      entities.host(Orders, (_, { step }) => step("charge", charge, { backoff: () => 2_000 }), { timeout: 5_000 });
      return entities.at(Orders, "17");
    });
  await sim.run((await start()).start());
  await sim.advance(500);
  sim.crash("a");
  await sim.advance(60_000);
  const order = await start();
  await sim.advance(1_000);
  assertEquals({ status: (await sim.run(order.status())).kind, attempts }, { status: "undone", attempts: 1 });
});

test("the suspects beyond 1,000 actors share one wait, and run when that ends", async () => {
  using _log = recordLog();
  const { backoff } = backoffAfter(3);
  const run = (n: number) => backoff.run(`preview/${n}`, TELL, () => Promise.resolve("handled"));
  const waits = Array.from({ length: 1_100 }, (_, n) => assertThrows(() => run(n), Postponement));
  assertEquals(new Set(waits).size, 1_001);
  waits.at(-1)!.end();
  assertEquals(await run(1_050), "handled");
  assertThrows(() => run(0), Postponement);
});

test("the end of an outage does not end a postponement", () => {
  const timers = new ManualClock();
  const listeners: (() => void)[] = [];
  const afterOutage = (listener: () => void) => void listeners.push(listener);
  const retries = new DeliveryRetries("tell", { timers, emit() {}, probe: undefined, afterOutage });
  const error = new Postponement("It is a suspect", timers, 60_000);
  const pending = {
    id: "1",
    entityId: TELL.target,
    row: TELL,
    failures: 1,
    handlerFailures: 0,
    usesRetryBudget: true,
    error,
  };
  retries.pause(pending, () => {});
  for (const listener of listeners) listener();
  assertEquals(error.isOver, false);
});
