/**
 * What a queue costs, on SQLite: workflows through a queue with room beside the same without one, and one admission
 * with 1,000 and with 100,000 waiting. The sides alternate.
 *
 *     deno task bench queues
 *
 * @module
 */

import { ActorSystem } from "@cinema/cinema";
import {
  Entities,
  type QueueOptions,
  SqliteStore,
  type Workflow,
  workflow,
  type WorkflowCode,
} from "@cinema/cinema/durable";
import { alternate } from "../support/alternate.ts";
import { expectHandled, times } from "../support/compare.ts";

const WORKFLOWS = times(3_000);
const STEPS = 3;
const ADMISSIONS = times(200);
const GROUPS = 100;

const Jobs: Workflow<number, number> = workflow<number, number>("job");
const folder = await Deno.makeTempDir();
let started = 0;

/** One life of a process. `act` gets it before the kind is hosted. */
async function live<T>(file: string, act: (entities: Entities) => Promise<T>): Promise<T> {
  await using system = new ActorSystem({ askTimeout: 120_000 });
  await using store = await SqliteStore.open(`${folder}/${file}.db`);
  await using entities = await Entities.open(system, { store });
  return await act(entities);
}

/** Starts workflows, 1,000 at a time, and with `waits` also waits for their results. */
async function start(entities: Entities, count: number, waits: boolean): Promise<void> {
  const last = started + count;
  await Promise.all(Array.from({ length: 1_000 }, async () => {
    while (started < last) {
      const job = entities.at(Jobs, `${++started}`);
      await job.start(started);
      if (waits) expectHandled(await job.result(), STEPS);
    }
  }));
}

const work: WorkflowCode<number, number> = async (_, { step }) => {
  let sum = 0;
  for (let n = 0; n < STEPS; n++) sum += await step(`step ${n}`, () => 1);
  return sum;
};

/** Workflows that finish in a second. */
function rateWith(queue: QueueOptions<number> | undefined): Promise<number> {
  return live(`rate ${started}`, async (entities) => {
    entities.host(Jobs, work, { queue });
    const begin = performance.now();
    await start(entities, WORKFLOWS, true);
    return WORKFLOWS / (performance.now() - begin) * 1_000;
  });
}

const ONE_AT_A_TIME: QueueOptions<number> = { limit: 1, group: (n) => n % GROUPS };

/** Adds waiting workflows behind one that does not end in this process. */
function fill(file: string, count: number): Promise<void> {
  return live(file, async (entities) => {
    entities.host(Jobs, (_, { step }) => step("step 0", () => new Promise<number>(() => {})), {
      queue: ONE_AT_A_TIME,
      idleTimeout: 1_000,
    });
    const wanted = Math.max(0, (await entities.queue(Jobs)).waiting) + count - 1;
    await start(entities, count, false);
    while ((await entities.queue(Jobs)).waiting < wanted) await new Promise((resolve) => setTimeout(resolve, 50));
  });
}

/** Ms from one admission to the next, in a new process that has nothing in memory. */
async function admissionIn(file: string): Promise<number> {
  await fill(file, ADMISSIONS);
  return await live(file, (entities) =>
    new Promise<number>((resolve) => {
      const begin = performance.now();
      let count = 0;
      const step = () => ++count <= ADMISSIONS ? 1 : new Promise<number>(() => resolve(performance.now() - begin));
      entities.host(Jobs, (_, ctx) => ctx.step("step 0", step), { queue: ONE_AT_A_TIME });
    })) / ADMISSIONS;
}

try {
  await alternate(`Workflows of ${STEPS} steps without a queue, and through one with room`, "a second", [
    () => rateWith(undefined),
    () => rateWith({ limit: 10_000, group: (n) => n % GROUPS }),
  ]);
  const sizes = [times(1_000), times(100_000)];
  for (const size of sizes) await fill(`${size}`, size);
  const sides = sizes.map((size) => () => admissionIn(`${size}`));
  await alternate(`One admission and its workflow with ${sizes.join(" and ")} waiting`, "ms", sides);
} finally {
  await Deno.remove(folder, { recursive: true });
}
