// Two real processes run queues, while they are killed, their connections break, and the server restarts.

import { assert, assertEquals, assertGreaterOrEqual, assertLessOrEqual } from "@std/assert";
import { Entities, type QueueOptions } from "@cinema/cinema/durable";
import { Relay } from "../../../.tools/postgres/relay.ts";
import { PostgresServer } from "../../../.tools/postgres/server.ts";
import { until } from "../../support/patience.ts";
import { recordLog } from "../../support/recorded_log.ts";
import { retried } from "../faults/retried.ts";
import { jobsNamed, QUEUES, type Span } from "./queue_kinds.ts";

/** How many jobs each queue gets before each fault. */
const BATCH = 30;
const GROUPS = ["acme", "acme", "bakery", "cafe", "dairy"];

/** A process of `queue_worker.ts`. `await using` kills it. */
class Worker implements AsyncDisposable {
  readonly #url: string;
  #child: Deno.ChildProcess;

  constructor(url: string) {
    this.#url = url;
    this.#child = this.#spawn();
  }

  async restart(): Promise<void> {
    await this[Symbol.asyncDispose]();
    this.#child = this.#spawn();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#child.kill("SIGKILL");
    await this.#child.status;
    await this.#child.stdin.close();
  }

  #spawn(): Deno.ChildProcess {
    const [config, program] = ["../deno.json", "queue_worker.ts"].map((path) => `${import.meta.dirname}/${path}`);
    const args = ["run", "--quiet", "--allow-net", "--allow-env", "--config", config!, program!, this.#url];
    return new Deno.Command(Deno.execPath(), { args, stdin: "piped" }).spawn();
  }
}

/** A finished job, from its first stored attempt to its last. */
interface Job extends Span {
  readonly group: string;
  readonly steps: readonly Span[];
}

function groupOf(index: number): string {
  return GROUPS[index % GROUPS.length]!;
}

function mostAtOnce(spans: readonly Span[]): number {
  return Math.max(
    ...spans.map(({ began: at }) => spans.filter(({ began, ended }) => began <= at && at < ended).length),
  );
}

/** A fault can delay jobs that the rate has allowed, so only their total since the first start is bounded. */
function assertRate(jobs: readonly Job[], rate: QueueOptions<string>["rate"], since: number): void {
  if (rate === undefined) return;
  const times = jobs.map(({ began }) => began).sort((a, b) => a - b);
  for (const [index, at] of times.entries()) {
    assertGreaterOrEqual(at, since + Math.floor(index / rate.count) * rate.per);
  }
}

function assertLimits(jobs: readonly Job[], limits: QueueOptions<string>, since: number): void {
  const { concurrency = Infinity, limit = Infinity, groupConcurrency = Infinity, groupLimit = Infinity } = limits;
  assertLessOrEqual(mostAtOnce(jobs.flatMap(({ steps }) => steps)), concurrency);
  assertLessOrEqual(mostAtOnce(jobs), limit);
  assertRate(jobs, limits.rate, since);
  for (const own of Map.groupBy(jobs, ({ group }) => group).values()) {
    assertLessOrEqual(mostAtOnce(own.flatMap(({ steps }) => steps)), groupConcurrency);
    assertLessOrEqual(mostAtOnce(own), groupLimit);
    assertRate(own, limits.groupRate, since);
    if (groupLimit === 1) assertEquals(own, own.toSorted((a, b) => a.began - b.began));
  }
}

Deno.test("Queues keep their limits and lose no job through kills, broken connections and server restarts", async (t) => {
  using _quiet = recordLog();
  await using server = await PostgresServer.start();
  await using relay = new Relay(server.url);
  await using entities = await Entities.open(server.url, { listen: "127.0.0.1:0" });
  await using first = new Worker(relay.url);
  await using second = new Worker(relay.url);
  const restartServer = (how: "in order" | "crash") => server.stop(how).then(() => server.run());
  const faults = [
    () => first.restart(),
    () => relay.disconnect(),
    () => second.restart(),
    () => restartServer("crash"),
    () => Promise.all([first.restart(), second.restart()]),
    () => restartServer("in order"),
  ];
  const countJobs = async (condition: string) =>
    Number(await retried(() => server.value(`select count(*) from cinema.job where ${condition}`)));

  const since = Date.now();
  let count = 0;
  for (const fault of faults) {
    await Promise.all(
      Object.keys(QUEUES).map(async (name) => {
        for (let index = count; index < count + BATCH; index++) {
          await retried(() => entities.at(jobsNamed(name), `${index}`).start(groupOf(index)));
        }
      }),
    );
    count += BATCH;
    const unfinished = await countJobs("true");
    await until(async () => await countJobs("true") < unfinished, "The queues have recovered");
    assert(await countJobs("state = 'waiting'") > 0, "The fault must meet a backlog");
    await fault();
  }
  await until(async () => await countJobs("true") === 0, "The queues have drained");

  for (const [name, limits] of Object.entries(QUEUES)) {
    await t.step(name, async () => {
      const jobs = await Promise.all(Array.from({ length: count }, async (_, index): Promise<Job> => {
        const steps = await retried(() => entities.at(jobsNamed(name), `${index}`).result({ timeout: 10_000 }), 5);
        return { group: groupOf(index), steps, began: steps[0]!.began, ended: steps.at(-1)!.ended };
      }));
      assertLimits(jobs, limits, since);
    });
  }
});
