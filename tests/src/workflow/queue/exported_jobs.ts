// What an export and an import do with the `job` table, on both SQL stores.

import { assert, assertEquals, assertRejects } from "@std/assert";
import { ActorSystem } from "@cinema/cinema";
import { Entities, type PostgresStore, type SqliteStore, StoreError, workflow } from "@cinema/cinema/durable";

type SqlStore = SqliteStore | PostgresStore;

const Jobs = workflow<{ group: string; priority: number }, void>("job");
const ODD_GROUP = 'half \ud800, zero \0, "quoted"\t\n';

function hostJobs(entities: Entities, begun: string[]): void {
  entities.host(Jobs, (_, { key, step }) => step("work", () => void begun.push(key)), {
    queue: { limit: 1, group: ({ group }) => group, priority: ({ priority }) => priority },
  });
}

/** Fills an empty store with a paused queue, and exports it. */
export async function exportOfJobs(store: SqlStore): Promise<string> {
  await using system = new ActorSystem();
  await using entities = await Entities.open(system, { store });
  hostJobs(entities, []);
  await entities.pauseQueue(Jobs);
  for (const [key, priority] of [["c", 1], ["b", 1], ["d", 0.1 + 0.2], ["e", 0.3], ["a", 1]] as const) {
    await entities.at(Jobs, key).start({ group: ODD_GROUP, priority });
  }
  return await new Response(store.export()).text();
}

/** Imports the result of {@linkcode exportOfJobs}, and runs its jobs. */
export async function assertJobsImport(store: SqlStore, text: string): Promise<void> {
  await store.import(new Response(text).body!);
  await using system = new ActorSystem();
  await using entities = await Entities.open(system, { store });
  const begun: string[] = [];
  hostJobs(entities, begun);
  assertEquals((await entities.queue(Jobs)).groups.map(({ name, waiting }) => [name, waiting]), [[ODD_GROUP, 5]]);
  await entities.resumeQueue(Jobs);
  await entities.at(Jobs, "a").result();
  assertEquals(begun, ["e", "d", "c", "b", "a"]);
}

/** Damages the result of {@linkcode exportOfJobs} in several ways. No import of it may store a job. */
export async function assertBadJobsAreRefused(store: SqlStore, text: string): Promise<void> {
  const faults = [
    ['"c","job":{"state":"waiting"', '"c","job":{"state":"asleep"', '"state" must be one of delayed'],
    ['"key":"c","job"', '"key":"unknown","job"', "job/unknown has rows, but no state"],
    ['"key":"c","job"', '"key":"b","job"', "an earlier line has the same job"],
  ] as const;
  for (const [from, to, error] of faults) {
    assert(text.includes(from));
    await assertRejects(() => store.import(new Response(text.replace(from, to)).body!), StoreError, error);
  }
  assert(!(await new Response(store.export()).text()).includes('"job"'));
}
