/**
 * The work whose costs are measured. Each state, input and result has 100 characters, and the steps do nothing.
 *
 * @module
 */

import { ask } from "@cinema/cinema";
import { DurableMethodActor, type Entities, entity, type Workflow, workflow } from "@cinema/cinema/durable";

/** How many calls are under way at a time, in all replicas together. */
export const CALLERS = 256;

const TEXT = "x".repeat(100);
const TENANTS = 20_000;
const CONCURRENCY = 100;
const PATIENT = { timeout: Infinity };

class Note extends DurableMethodActor<{ text: string }> {
  write(): void {
    this.state.text = TEXT;
  }
}
const Notes = entity<Note>("note");
const Sleepers = workflow("waiting", (_: string, { sleep }) => sleep(86_400_000));
const ThreeSteps = workflow("finished", async (text: string, { step }) => {
  for (const name of ["first", "second", "third"]) await step(name, () => text);
  return text;
});
const jobKind = (name: string) => workflow(name, (_: string, { step }) => step("work", () => {}));
const [Jobs, QueuedJobs, TenantJobs] = [jobKind("job"), jobKind("queued"), jobKind("grouped")];

/** Hosts the kinds of all loads. */
export function hostLoads(entities: Entities): void {
  entities.host(Notes, () => new Note({ text: "" }));
  entities.host(Sleepers);
  entities.host(ThreeSteps);
  entities.host(Jobs, { maxSteps: CONCURRENCY });
  entities.host(QueuedJobs, { queue: { concurrency: CONCURRENCY } });
  entities.host(TenantJobs, { queue: { concurrency: CONCURRENCY, group: (input) => input.slice(0, 5) } });
}

async function run<R>(entities: Entities, kind: Workflow<string, R>, key: string, input = TEXT): Promise<void> {
  await entities.at(kind, key).start(input, PATIENT);
  await entities.at(kind, key).result();
}

/** The name of a load. */
export type LoadName =
  | "a change"
  | "a workflow that sleeps"
  | "a workflow of three steps"
  | "a job under maxSteps"
  | "a queued job"
  | "a queued job of one of 20,000 groups"
  | "a queued job, and its deletion";

/** Does the work of each load once, for a new key. */
export const LOADS: Record<LoadName, (entities: Entities, key: string) => Promise<unknown>> = {
  "a change": (entities, key) => ask(entities.at(Notes, key)).write({}, PATIENT),
  "a workflow that sleeps": (entities, key) => entities.at(Sleepers, key).start(TEXT, PATIENT),
  "a workflow of three steps": (entities, key) => run(entities, ThreeSteps, key),
  "a job under maxSteps": (entities, key) => run(entities, Jobs, key),
  "a queued job": (entities, key) => run(entities, QueuedJobs, key),
  "a queued job of one of 20,000 groups": (entities, key) =>
    run(entities, TenantJobs, key, `${Math.floor(Math.random() * TENANTS)}`.padEnd(TEXT.length, "x")),
  "a queued job, and its deletion": async (entities, key) => {
    await run(entities, QueuedJobs, key);
    await entities.at(QueuedJobs, key).delete();
  },
};

/** Calls `act` so many times, from several callers at a time. */
export async function repeat(count: number, callers: number, act: () => Promise<unknown>): Promise<void> {
  await Promise.all(Array.from({ length: callers }, async () => {
    while (count-- > 0) await act();
  }));
}
