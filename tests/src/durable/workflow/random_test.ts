// Random programs under random requests, restarts and refused commits. For more seeds: `deno test FILE -- 5000`.

import { assert, assertEquals } from "@std/assert";
import { Rejection } from "../../../../mod.ts";
import { MemoryStore } from "../../../../src/durable/mod.ts";
import { ManualClock } from "../../../../src/testing/mod.ts";
import { forSeeds, type Seeded } from "../../../support/seeded.ts";
import { FaultyStore } from "../faulty_store.ts";
import { type at, type Code, live, test } from "./jobs.ts";

const SEEDS = Number(Deno.args[0]) || 15;
const ACTIONS = ["step", "step", "flaky", "given up", "sleep", "receive", "timeout"] as const;
const ENDS = ["return", "return", "return", "refuse", "bug"] as const;
type Job = ReturnType<typeof at>;
type Input = { readonly round: number; readonly seen: readonly string[] };

/** The programs continue after a step was given up. */
function isOptional(error: unknown): void {
  if (!(error instanceof Rejection)) throw error;
}

class Story {
  readonly clock = new ManualClock();
  readonly random: Seeded;
  /** The actions of a stage run concurrently. */
  readonly stages: (typeof ACTIONS[number])[][];
  readonly end: typeof ENDS[number];
  readonly rounds: number;
  /** The idempotency keys of the steps that have run. */
  readonly keys = new Map<string, string>();
  readonly undone = new Set<string>();
  readonly skipped = new Set<string>();
  /** The input and the messages that were acknowledged. */
  readonly accepted: string[] = [];
  readonly cancels: string[] = [];
  /** Collected, because a step that throws would only be retried. */
  readonly faults: string[] = [];
  /** The last round and stage in which a step has run. */
  reached = { round: 0, stage: 0 };
  requests = 0;
  pending = 0;

  constructor(random: Seeded) {
    this.random = random;
    const stage = () =>
      Array.from({ length: random.pick([1, 1, 1, 1, 2, 2, 3, 3, 4, 40]) }, () => random.pick(ACTIONS));
    this.stages = Array.from({ length: 1 + random.below(6) }, stage);
    this.end = random.pick(ENDS);
    this.rounds = 1 + random.below(2);
  }

  readonly code: Code = async (input, { step, sleep, receive, again }) => {
    const { round, seen: [...seen] } = input as Input;
    for (const [stage, actions] of this.stages.entries()) {
      const notes = await Promise.all(actions.map((action, n) => {
        if (action === "sleep") return sleep((stage + n) % 3 * 20);
        if (action === "receive") return receive("note");
        if (action === "timeout") return receive("note", { timeout: 30 });
        const name = `${round} ${stage} ${n}`;
        const isGivenUp = action === "given up";
        return step(name, async ({ idempotencyKey }) => {
          if ((this.keys.get(name) ?? idempotencyKey) !== idempotencyKey) this.faults.push(`${name} has two keys`);
          if (this.undone.has(name)) this.faults.push(`${name} ran after its undo`);
          this.keys.set(name, idempotencyKey);
          this.reached = { round, stage };
          await this.call(isGivenUp ? 1 : action === "flaky" ? 0.3 : 0);
        }, {
          tries: isGivenUp ? 1 : Infinity,
          undo: isGivenUp && n % 2 === 0 ? undefined : () => {
            // Steps of the last stage may still be running, and undoing does not wait for them.
            const later = this.left(round).filter(([, other]) => other! > stage && other! < this.reached.stage);
            if (later.length > 0) this.faults.push(`${name} was undone before ${later[0]}`);
            this.undone.add(name);
            return this.call(0.1);
          },
        } as never).catch(isOptional);
      }));
      for (const note of notes) if (note) seen.push(note.text);
    }
    if (round + 1 < this.rounds) return await again({ round: round + 1, seen });
    if (this.end === "return") return seen;
    throw this.end === "bug" ? new TypeError("A bug") : new Rejection("Refused");
  };

  async call(failureRate: number): Promise<void> {
    if (this.random.below(2)) await new Promise<void>((done) => this.clock.schedule(this.random.below(30), done));
    if (this.random.next() < failureRate) throw new Error("No answer");
  }

  /** The steps of a round that still need their undo, as [round, stage, number]. */
  left(round: number): number[][] {
    return [...this.keys.keys()].filter((name) => !this.undone.has(name) && !this.skipped.has(name))
      .map((name) => name.split(" ").map(Number))
      .filter(([of, stage, n]) => of === round && (this.stages[stage!]![n!] !== "given up" || n! % 2 === 1));
  }

  request(job: Job, what: string): void {
    const text = `${what} ${this.requests++}`;
    const send = async () => {
      if (what === "start" && await job.start({ round: 0, seen: [text] })) this.accepted.push(text);
      if (what === "send") await job.send({ type: "note", text }).then(() => this.accepted.push(text));
      if (what === "cancel") await job.cancel(text).then(() => this.cancels.push(text));
      if (what === "retry") await job.retry();
      if (what !== "skip") return;
      const name = [...this.random.pick<Iterable<string>>([this.keys.keys(), this.undone])].at(-1) ?? "none";
      this.skipped.add(name);
      await job.skip(name);
    };
    this.pending++;
    send().catch((error) => {
      if (!/Rejection|NotStoredError|StoreLostError|MailboxClosedError/.test(error.name)) {
        this.faults.push(`${text}: ${error}`);
      }
    }).finally(() => this.pending--);
  }

  /** Lets the workflow reach its end, and checks it. */
  async finish(job: Job, result: () => unknown): Promise<void> {
    await this.clock.advance(100);
    this.request(job, "start");
    for (let n = this.rounds * this.stages.flat().length; n > 0; n--) this.request(job, "send");
    await this.clock.advance(1_000_000);
    const [{ kind, error, done }] = await Promise.all([job.status(), this.clock.advance(1_000)]);
    if (kind === "done") {
      const seen = result() as string[];
      assertEquals(seen, this.accepted.slice(0, seen.length));
      for (const [, stage, n] of [...this.undone].map((name) => name.split(" ").map(Number))) {
        assertEquals(this.stages[stage!]![n!], "given up");
      }
    } else if (kind === "undone") {
      assert(result() instanceof Rejection, `${result()}`);
      assert(error === "Refused" || this.cancels.includes(error!), error);
      // With no step done, the steps that ran may belong to the round before.
      if (done > 0) assertEquals(this.left(this.reached.round), []);
    } else assertEquals([kind, error], ["held", "its code has failed: A bug"]);
    assertEquals([this.faults, this.pending], [[], 0]);
  }
}

test("random workflows end done, undone or held, whatever is requested or refused meanwhile", async () => {
  await forSeeds(SEEDS, async (random) => {
    const story = new Story(random);
    const { clock } = story;
    const memory = new MemoryStore({ forgets: story.stages.flat().length < 20 && random.below(2) === 0 });
    const store = new FaultyStore(memory, random.pick([clock, undefined]), random);
    const refusalRate = random.pick([0, 0.05, 0.3]);
    const requests = ["start", "send", "send", random.pick(["retry", "send"]), random.pick(["skip", "send"])];
    for (let restarts = random.below(3); restarts >= 0; restarts--) {
      await live(story.code, async (job, _, entities) => {
        let result: unknown;
        store.fault = () => random.next() < refusalRate ? random.pick(["full", "refused"] as const) : undefined;
        if (random.below(2) === 0) story.request(job, "start");
        job.result().catch((error) => error).then((value) => result = value);
        for (let n = random.below(50); n > 0; n--) {
          story.request(job, random.below(80) === 0 ? "cancel" : random.pick(requests));
          if (random.below(4) > 0) await clock.advance(random.pick([0, 1, 5, 10, 20, 40, 1_100]));
        }
        store.fault = () => undefined;
        try {
          if (restarts === 0) await story.finish(job, () => result);
        } finally {
          await Promise.all([entities.close(), clock.advance(10_000)]);
        }
      }, { store, clock, options: { idleTimeout: random.pick([15, 120_000]), maxSteps: random.pick([2, 100]) } });
    }
  });
});
