// What workflows promise, held against programs that are made by chance and killed wherever something is stored.

import { assert, assertEquals } from "@std/assert";
import { type Message, Rejection } from "../../../mod.ts";
import {
  type Entities,
  type StepContext,
  type Workflow,
  workflow,
  type WorkflowCode,
  type WorkflowStatus,
} from "../../../src/durable/mod.ts";
import { killEverywhere } from "../../support/audited.ts";
import { forSeeds, type Seeded } from "../../support/seeded.ts";
import { sample } from "./stories.ts";

const SIDE_BY_SIDE_MAX = 3;

/** How a service answers for one thing: it may do it and fail all the same, and mostly it knows its keys. */
interface Service {
  readonly name: string;
  readonly answer: "yes" | "no" | "nonsense";
  /** Calls that fail first, after the thing was done. */
  readonly failures: number;
  readonly canUndo: boolean;
  /** After so many tries the workflow gives it up. */
  readonly tries: number;
}

/** What a workflow does, and what its client does meanwhile. */
interface Plan {
  /** Things that are done one after the other; those of a list side by side. */
  readonly stages: readonly (readonly Service[])[];
  /** Whether it also waits for a message. */
  readonly hasNote: boolean;
  readonly isCancelled: boolean;
}

function planOf(random: Seeded): Plan {
  let count = 0;
  const service = (): Service => ({
    name: `thing ${++count}`,
    answer: random.pick(["yes", "yes", "yes", "yes", "no", random.below(3) === 0 ? "nonsense" : "yes"]),
    failures: random.pick([0, 0, 1, 3]),
    canUndo: random.below(20) > 0,
    tries: random.pick([2, Infinity, Infinity, Infinity]),
  });
  const stage = () => Array.from({ length: 1 + random.below(SIDE_BY_SIDE_MAX) }, service);
  return {
    stages: Array.from({ length: 1 + random.below(3) }, stage),
    hasNote: random.below(2) === 0,
    isCancelled: random.below(4) === 0,
  };
}

/** Everything outside: it outlives the processes. */
class World {
  /** What was done and not taken back, by the key of the step. */
  readonly done: Map<string, string> = new Map();
  /** The keys with which each thing was done, or taken back: "-" stands before it then. */
  readonly keys: Map<string, Set<string>> = new Map();
  readonly #calls: Map<string, number> = new Map();
  readonly #answered: Set<string> = new Set();
  /** Calls for something that had its answer already: a process was killed before that was stored. */
  repeated = 0;

  do({ name, answer, failures }: Service, { idempotencyKey }: StepContext): unknown {
    assert(!this.#calls.has(`-${name}`), `${name} was done after it was taken back`);
    const count = this.#call(name, idempotencyKey);
    if (answer !== "no") this.done.set(idempotencyKey, name);
    if (count <= failures) throw new Error(`The answer for ${name} was lost`);
    this.#answered.add(name);
    if (answer === "no") throw new Rejection(`No ${name}`);
    return answer === "nonsense" ? new WeakMap() : idempotencyKey;
  }

  undo({ name, failures, canUndo }: Service, receipt: string | undefined, { idempotencyKey }: StepContext): void {
    const count = this.#call(`-${name}`, idempotencyKey);
    if (!canUndo) throw new Rejection(`${name} is gone`);
    // Without a receipt it is found by what it is.
    for (const [key, done] of this.done) {
      if (receipt === key || receipt === undefined && done === name) this.done.delete(key);
    }
    if (count <= failures) throw new Error(`The answer for -${name} was lost`);
    this.#answered.add(`-${name}`);
  }

  #call(what: string, key: string): number {
    if (this.#answered.has(what)) this.repeated++;
    const count = (this.#calls.get(what) ?? 0) + 1;
    this.#calls.set(what, count);
    this.keys.set(what, (this.keys.get(what) ?? new Set()).add(key));
    return count;
  }
}

interface Note extends Message {
  readonly type: "note";
}
const Jobs: Workflow<null, string, Note> = workflow<null, string, Note>("job");

/** Runs a plan until it has ended, or is held. */
async function play(entities: Entities, plan: Plan, world: World): Promise<WorkflowStatus> {
  const held = (async () => {
    for await (const { kind } of entities.events) if (kind === "held") return;
  })();
  const code: WorkflowCode<null, string, Note> = async (_, { step, receive }) => {
    const note = plan.hasNote ? receive("note") : undefined;
    for (const services of plan.stages) {
      await Promise.all(services.map((service) =>
        step(service.name, (ctx) => world.do(service, ctx) as string, {
          undo: (receipt, ctx) => world.undo(service, receipt, ctx),
          tries: service.tries,
        })
      ));
    }
    await note;
    return "all";
  };
  entities.host(Jobs, code);
  const job = entities.at(Jobs, "a");
  await job.start(null);
  // Both come while steps end: the workflow may be over already.
  if (plan.hasNote) job.send({ type: "note" }).catch(isOver);
  if (plan.isCancelled) job.cancel().catch(isOver);
  await Promise.race([held, job.result().catch(isOver)]);
  return await job.status();
}

function isOver(): void {}

Deno.test({
  name: "A workflow that has started ends done or undone, or says why it is held. " +
    "Each step is tried with the same idempotency key until it has an answer.",
  permissions: "none",
  async fn() {
    const ends = new Set<string>();
    await forSeeds(25, async (random) => {
      const plan = planOf(random);
      const all = plan.stages.flat();
      let world = new World();
      let status: WorkflowStatus | undefined;
      await killEverywhere({
        before: () => world = new World(),
        run: async (entities) => status = await play(entities, plan, world),
        after: () => {
          const { kind, error } = status!;
          ends.add(kind);
          const left = [...world.done.values()].sort();
          if (kind === "done") assertEquals(left, all.map(({ name }) => name).sort());
          else if (kind === "undone") assertEquals(left, []);
          else assert(kind === "held" && /cannot be undone|is not registered/.test(error!), `${kind}: ${error}`);
          for (const [what, keys] of world.keys) assertEquals(keys.size, 1, `the keys for ${what}`);
          assertEquals(new Set([...world.keys.values()].flatMap((keys) => [...keys])).size, world.keys.size);
          // Only what was under way when the process was killed comes again.
          if (kind !== "held") assert(world.repeated <= SIDE_BY_SIDE_MAX, `${world.repeated} calls were repeated`);
        },
      }, sample(5));
    });
    assertEquals(ends, new Set(["done", "undone", "held"]));
  },
});
