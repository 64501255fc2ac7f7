// A pending step or undo sees the variables of its workflow, whatever happens in the same instant.

import { assert, assertEquals } from "@std/assert";
import { ActorSystem, Rejection } from "../../../../mod.ts";
import { Entities } from "../../../../src/durable/mod.ts";
import { ignore } from "../../../../src/base/waiting/ignore.ts";
import { KillableProcess } from "../../../../src/testing/killable_process.ts";
import type { ManualClock } from "../../../../src/testing/spi.ts";
import { AuditedStore } from "../../../support/audited.ts";
import { sampleOf } from "../../../support/long.ts";
import { parkAll } from "../../../support/parking.ts";
import { test } from "../../../support/pure.ts";
import { recordLog } from "../../../support/recorded_log.ts";
import { forSeeds, type Seeded } from "../../../support/seeded.ts";
import { Nodes } from "../../sharding/nodes.ts";
import { at, type Code, delay, type Job, Jobs } from "../jobs.ts";

/** Everything happens at multiples of this, so that much of it collides. */
const TICK_MS = 1_000;
const TICKS = 10;
const LONG_BACKOFF_MS = 120_000;

/** A random workflow, which counts its sleeps and messages in variables, and the world that its steps report to. */
class Trial {
  /** The values that a stored step has had as its input. No later attempt may see less. */
  confirmed = { sleeps: 0, notes: [] as string[] };
  readonly sent: string[] = [];
  readonly stale: string[] = [];
  looks = 0;
  job!: Job;
  isSending = false;
  isStuck = false;
  readonly #random: Seeded;
  readonly #lanes;

  constructor(random: Seeded) {
    this.#random = random;
    const work = () => ({
      ms: random.below(4) * TICK_MS,
      failures: random.pick([0, 0, 1, 3]),
      backoff: random.pick([TICK_MS, TICK_MS, TICK_MS, LONG_BACKOFF_MS]),
      isTransaction: random.below(4) === 0,
      fate: random.pick(["succeeds", "succeeds", "is given up", "loses"]),
    });
    this.#lanes = Array.from({ length: 2 + random.below(3) }, () => Array.from({ length: 1 + random.below(3) }, work));
  }

  /** Sends a message after a few microtasks, which may be before, during or after a reaction of the code. */
  async send(): Promise<void> {
    for (let left = this.#random.below(40); left > 0; left--) await undefined;
    if (!this.isSending) return;
    const text = `${this.sent.length}`;
    this.sent.push(text);
    await this.job.send({ type: "note", text });
  }

  codeOn(clock: ManualClock): Code {
    return async (_, { step, transaction, sleep, receive, race, map }) => {
      const variables = { sleeps: 0, notes: [] as string[] };
      const confirm = () =>
        void step("confirm", ({ input: { sleeps, notes } }) => {
          if (sleeps > this.confirmed.sleeps) this.confirmed.sleeps = sleeps;
          if (notes.length > this.confirmed.notes.length) this.confirmed.notes = notes;
        }, { input: variables });
      const look = (when: string) => {
        const { sleeps, notes } = this.confirmed;
        this.looks++;
        if (variables.sleeps < sleeps || variables.notes.length < notes.length) this.stale.push(when);
      };
      const working = map(this.#lanes, async (lane) => {
        for (const { ms, failures, backoff, isTransaction, fate } of lane) {
          const act = async (what: string, { attempt, signal }: { attempt: number; signal: AbortSignal }) => {
            look(`at the start of attempt ${attempt} of ${what}`);
            if (ms > 0 || this.isStuck) await delay(clock, ms || TICK_MS);
            signal.throwIfAborted();
            look(`at the end of attempt ${attempt} of ${what}`);
            if (this.#random.below(2) === 0) this.send();
            if (attempt <= failures) throw new Error("503");
          };
          const options = { backoff: () => backoff, tries: fate === "is given up" ? 1 : Infinity };
          const begin = () =>
            isTransaction
              ? transaction("book", (run) => run({}), (_, ctx) => act("a transaction", ctx), {
                ...options,
                undo: (_result, _tx, ctx) => act("the undo of a transaction", ctx),
              })
              : step("work", (ctx) => act("a step", ctx), { ...options, undo: (_, ctx) => act("an undo", ctx) });
          if (fate === "loses") await race([() => begin().then(() => sleep(9 * TICK_MS)), () => sleep(TICK_MS)]);
          else await begin().catch(ignore("The lane goes on"));
        }
      });
      const sleeping = async () => {
        while (variables.sleeps < TICKS / 2) {
          await sleep(2 * TICK_MS);
          variables.sleeps++;
          confirm();
        }
      };
      const listening = async () => {
        for (let note; (note = await receive("note")).text !== "end"; confirm()) variables.notes.push(note.text);
      };
      await Promise.all([working, step("fork here", () => {}), sleeping(), listening()]);
      throw new Rejection("Undo all");
    };
  }
}

type Disturbance = "undisturbed" | "on the test store" | "parked" | "killed" | "moved" | "forked";

async function play(random: Seeded, how: Disturbance): Promise<void> {
  const trial = new Trial(random);
  const store = new AuditedStore({ forgets: how === "on the test store", shards: 1 });
  await using nodes = new Nodes(store);
  const { clock } = nodes;
  let process!: KillableProcess;
  const open = async (id: string) => {
    process = new KillableProcess(clock, store, () => false);
    const entities = how === "moved"
      ? await nodes.start(id, () => {})
      : await Entities.open(new ActorSystem({ clock: process, onUnobservedFailure: () => {} }), { store });
    entities.host(Jobs, trial.codeOn(process as never), { strict: true });
    trial.job = at(entities);
    return entities;
  };
  const first = await open("first");
  const disturb = async () => {
    if (how === "killed") process.kill();
    if (how === "killed" || how === "moved") await open("second");
    if (how === "moved") await nodes.run(first.close({ timeout: 0 }));
    if (how !== "forked") return;
    await nodes.run(trial.job.terminate());
    trial.isStuck = false;
    await nodes.run(trial.job.fork("b", { from: "fork here" }));
    trial.job = at(first, "b");
  };
  // A fork is refused once an undo has begun, so its original gets no further than its first attempts.
  trial.isStuck = how === "forked";
  await nodes.run(trial.job.start(0));
  const disturbedAt = how === "forked" ? 0 : random.below(TICKS / 2);
  for (let tick = 0; tick < TICKS; tick++) {
    if (tick === disturbedAt) await disturb();
    trial.isSending = true;
    if (random.below(2) === 0) clock.schedule(TICK_MS, () => trial.send());
    await clock.advance(TICK_MS);
    trial.isSending = false;
    if (how !== "moved") assertEquals(trial.confirmed.notes, trial.sent, "No message is late");
  }
  await nodes.run(trial.job.send({ type: "note", text: "end" }));
  while ((await nodes.run(trial.job.status())).kind !== "undone") {
    assert(clock.now() < 100 * LONG_BACKOFF_MS, "It ends");
    await clock.advance(LONG_BACKOFF_MS);
  }
  assertEquals(trial.confirmed.notes, trial.sent);
  assertEquals(trial.stale, []);
  assert(trial.looks > 0);
}

for (const how of ["undisturbed", "on the test store", "parked", "killed", "moved", "forked"] as const) {
  test(`each attempt of a random workflow sees its current variables: ${how}`, async () => {
    using _log = recordLog();
    using _parking = how === "parked" ? parkAll() : undefined;
    await forSeeds(sampleOf(50), (random) => play(random, how));
  });
}
