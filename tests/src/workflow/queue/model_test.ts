// Random calls to a queue in one process, where no audit hides a job that the dispatcher has overlooked.

import { assertEquals } from "@std/assert";
import { type Entities, MemoryStore, type QueueOverrides } from "../../../../src/durable/mod.ts";
import { ManualClock, SeededRandom } from "../../../../src/testing/spi.ts";
import { sampleOf } from "../../../support/long.ts";
import { test } from "../../../support/pure.ts";
import { FaultyStore } from "../../durable/faulty_store.ts";
import { at, type Code, Jobs, live } from "../jobs.ts";

const SEEDS = 20;
const ROUNDS = 60;
const GROUPS = [..."abcdefghij"];
const LIMIT_NAMES = ["limit", "concurrency", "groupLimit", "groupConcurrency"] as const;
/** Longer than all commits and reads that the calls of a round cause. */
const SETTLE_MS = 3_000;

/** A job works, waits for a note, and works again. */
interface Job {
  readonly key: string;
  readonly group: string;
  readonly priority: number;
  state: "waiting" | "working" | "idle" | "ready";
  endStep?: () => void;
}

/** The jobs and the limits as the caller sees them. */
class Model {
  readonly jobs: Map<string, Job> = new Map();
  readonly problems: string[] = [];
  readonly #random: SeededRandom;
  readonly #paused: Set<string> = new Set();
  /** The overrides by group, and those of the queue under "". */
  readonly #limits: Map<string, QueueOverrides> = new Map();
  #started = 0;
  /** Whether the limits are the same throughout this round, and whether it has only one call. */
  #isSteady = true;
  #isSingle = false;

  constructor(random: SeededRandom) {
    this.#random = random;
  }

  readonly code: Code = async (_, { key, step, receive }) => {
    await step("first", () => this.#work(key, (job) => job.state = "idle"));
    await receive("note");
    await step("second", () => this.#work(key, () => this.jobs.delete(key)));
  };

  /** Makes the calls of a round, all at once. */
  round(entities: Entities): Promise<unknown> {
    this.#isSteady = this.#random.next() < 0.7;
    const jobs = [...this.jobs.values()].filter(({ state }) => state !== "ready");
    const chosen = new Set(jobs.length === 0 ? [] : this.#some(() => this.#pick(jobs)));
    const starts = this.#some(() => this.#start(entities));
    this.#isSingle = this.#isSteady && starts.length + chosen.size === 1;
    const moves = [...chosen].map((job) => this.#move(entities, job));
    return Promise.all([...starts, ...moves, this.#isSteady || this.#changeRules(entities)]);
  }

  /** Whether a job wants a slot, and the limits have one for it. */
  mayWork({ state, group }: Job): boolean {
    if ((state !== "waiting" && state !== "ready") || this.#paused.has(group) || this.#paused.has("")) return false;
    const { limit = Infinity, groupLimit = Infinity, groupConcurrency = Infinity, ...others } = {
      ...this.#limits.get(""),
      ...this.#limits.get(group),
    };
    const admitted = [...this.jobs.values()].filter(({ state }) => state !== "waiting");
    const working = admitted.filter(({ state }) => state === "working");
    const inGroup = (jobs: Job[]) => jobs.filter((job) => job.group === group).length;
    // Jobs beyond a lowered `limit` obey it as they would a `concurrency`.
    const { concurrency = admitted.length > limit ? limit : Infinity } = others;
    if (working.length >= concurrency || inGroup(working) >= groupConcurrency) return false;
    return state === "ready" || (admitted.length < limit && inGroup(admitted) < groupLimit);
  }

  #work(key: string, ended: (job: Job) => void): Promise<void> {
    const job = this.jobs.get(key)!;
    if (this.#isSteady && !this.mayWork(job)) this.problems.push(`${key} works beyond a limit`);
    const moreUrgent = this.jobs.values().find((other) => other.priority < job.priority && this.mayWork(other));
    if (this.#isSingle && moreUrgent !== undefined) this.problems.push(`${key} has overtaken ${moreUrgent.key}`);
    job.state = "working";
    return new Promise((resolve) => job.endStep = () => (ended(job), resolve()));
  }

  #start(entities: Entities): Promise<unknown> {
    const [key, group, priority] = [`${this.#started++}`, this.#pick(GROUPS), this.#pick([0, 0, 1, 2])];
    this.jobs.set(key, { key, group, priority, state: "waiting" });
    return at(entities, key).start(this.jobs.get(key));
  }

  async #move(entities: Entities, job: Job): Promise<unknown> {
    if (job.state === "working") return job.endStep!();
    if (job.state === "waiting") return;
    if (this.#random.next() < 0.3) {
      this.jobs.delete(job.key);
      return await at(entities, job.key).terminate();
    }
    job.state = "ready";
    return await at(entities, job.key).send({ type: "note", text: "" });
  }

  #changeRules(entities: Entities): Promise<unknown> {
    const group = this.#pick(["", this.#pick(GROUPS)]);
    const scope = group === "" ? {} : { group };
    if (this.#paused.delete(group)) return entities.resumeQueue(Jobs, scope);
    if (this.#random.next() < 0.2) {
      this.#paused.add(group);
      return entities.pauseQueue(Jobs, scope);
    }
    const name = this.#pick(LIMIT_NAMES.filter((name) => group === "" || name.startsWith("group")));
    const value = this.#pick(name.startsWith("group") ? [null, 1, 1, 2] : [null, 1, 3, 8]);
    const { [name]: _, ...kept } = this.#limits.get(group) ?? {};
    this.#limits.set(group, value === null ? kept : { ...kept, [name]: value });
    return entities.limitQueue(Jobs, { [name]: value }, scope);
  }

  #some<T>(make: () => T): T[] {
    return Array.from({ length: this.#pick([0, 0, 1, 1, 3, 8]) }, make);
  }

  #pick<T>(items: readonly T[]): T {
    return items[Math.floor(this.#random.next() * items.length)]!;
  }
}

test("after random calls, a queue keeps its limits and priorities, and no job waits beside a free slot", async () => {
  const queue = { group: (job: unknown) => (job as Job).group, priority: (job: unknown) => (job as Job).priority };
  for (let seed = 1; seed <= sampleOf(SEEDS); seed++) {
    const [clock, random] = [new ManualClock(), new SeededRandom(seed)];
    const model = new Model(random);
    const store = new FaultyStore(new MemoryStore({ forgets: false }), clock, random);
    await live(model.code, async (_, clock, entities) => {
      await clock.advance(SETTLE_MS);
      for (let round = 0; round < ROUNDS && model.problems.length === 0; round++) {
        await Promise.all([model.round(entities), clock.advance(SETTLE_MS)]);
        const overlooked = model.jobs.values().find((job) => model.mayWork(job));
        if (overlooked !== undefined) model.problems.push(`${overlooked.key} is ${overlooked.state} in round ${round}`);
      }
      await Promise.all([entities.close({ timeout: 0 }), clock.advance(SETTLE_MS)]);
    }, { store, clock, options: { queue, maxSteps: 1_000 } });
    assertEquals(model.problems, [], `Seed ${seed}`);
  }
});
