/**
 * Random jobs and requests under a `concurrency` and the other options of a queue, with kills.
 * @module
 */

import { assertEquals, assertLessOrEqual } from "@std/assert";
import * as fc from "fast-check";
import { Rejection } from "../../../mod.ts";
import { type Entities, type StepContext, workflow, type WorkflowCode } from "../../../src/durable/mod.ts";
import { killEverywhere } from "../../support/audited.ts";
import { alarmOf, HOUR, sample } from "../../src/workflow/stories.ts";
import { recordLog } from "../../support/recorded_log.ts";
import { asyncProperty, type Property } from "../property.ts";

const ACTS = ["step", "retry", "late retry", "sleep", "child", "branches", "reject", "again"] as const;
const VERBS = ["start", "cancel", "pause", "resume", "pauseQueue", "pauseBriefly", "resumeQueue"] as const;
const KEYS = ["a", "b", "c", "d", "e"];
const STEP_MS = 200;
const REQUEST_GAP_MS = 350;

interface Job {
  readonly group: string;
  readonly priority: number;
  readonly acts: readonly typeof ACTS[number][];
}

const Jobs = workflow<Job>("job");

const job = fc.record({
  group: fc.constantFrom("x", "x", "y", ...KEYS),
  priority: fc.nat(1),
  acts: fc.array(fc.constantFrom(...ACTS), { minLength: 1, maxLength: 3 }),
});

const PLANS = fc.record({
  // The first of these admits jobs ahead.
  queue: fc.oneof(
    fc.constant({ concurrency: 2 }),
    fc.record({
      concurrency: fc.constantFrom(1, 2),
      limit: fc.constantFrom(Infinity, Infinity, 2),
      groupLimit: fc.constantFrom(Infinity, Infinity, 1),
      rate: fc.constantFrom(
        undefined,
        undefined,
        { count: 2, per: 1_000 },
        { count: 2, per: 1_000, countRetries: true },
      ),
      groupRate: fc.constantFrom(undefined, undefined, { count: 1, per: 700 }),
    }),
  ),
  options: fc.record({
    timeout: fc.constantFrom(Infinity, Infinity, 2_000),
    rerun: fc.constantFrom(undefined, "wait", "replace"),
    maxSteps: fc.constantFrom(100, 1),
  }),
  jobs: fc.tuple(...KEYS.map(() => job)),
  requests: fc.array(fc.tuple(fc.constantFrom(...VERBS), fc.constantFrom(...KEYS)), { maxLength: 5 }),
});

/** What the world outside sees of the jobs. */
class World {
  /** The most jobs that have worked at once. */
  most = 0;
  /** The steps that have begun and are not undone, for the latest round of each key. */
  readonly effects = new Map<string, Set<string>>();
  readonly #rounds = new Map<string, Set<string>>();

  /** The code of the jobs in a new process. */
  codeFor({ system: { clock } }: Entities): WorkflowCode<Job, void> {
    const working = new Map<AbortSignal, string>();
    return async (job, { key, step, sleep, call, again }) => {
      const round = crypto.randomUUID();
      const effects = this.#rounds.get(round) ?? new Set();
      this.#rounds.set(round, effects);
      this.effects.set(key, effects);
      const act = (name: string, backoffMs?: number) => {
        const work = async ({ attempt, signal }: StepContext) => {
          const keys = [...working.set(signal, key)].flatMap(([{ aborted }, key]) => aborted ? [] : key);
          this.most = Math.max(this.most, new Set(keys).size);
          await new Promise<void>((resolve) => clock.schedule(STEP_MS, resolve));
          working.delete(signal);
          if (backoffMs !== undefined && attempt === 1) throw new Error("No answer");
        };
        return step(name, (ctx) => (effects.add(name), work(ctx)), {
          backoff: () => backoffMs!,
          undo: (_, ctx) => work(ctx).then(() => effects.delete(name)),
        });
      };
      const child = (name: string) => call(Jobs, `${round}.${name}`, { ...job, acts: ["retry"] });
      for (const [name, what] of Object.entries(job.acts)) {
        if (what === "step") await act(name);
        if (what === "retry") await act(name, 300);
        if (what === "late retry") await act(name, 61_000);
        if (what === "sleep") await sleep(500);
        if (what === "child") await child(name);
        if (what === "branches") {
          await Promise.all([
            child(name),
            act(name, 300),
            sleep(300).then(() => act(`${name}b`)),
          ]);
        }
        if (what === "reject") throw new Rejection("No");
        if (what === "again") await again({ ...job, acts: ["sleep", "step"] });
      }
    };
  }
}

export const CONCURRENCY: Property = asyncProperty(
  "no more jobs work than the concurrency allows, and no slot is lost, at whichever commit the process is killed",
  10,
  PLANS,
  async ({ queue, options, jobs, requests: planned }) => {
    using _quiet = recordLog();
    const toEach = (verb: typeof VERBS[number]) => KEYS.map((key) => [verb, key] as const);
    const requests = [...toEach("start"), ...planned, ["resumeQueue", ""] as const, ...toEach("resume")];
    let [world, next] = [new World(), 0];
    await killEverywhere({
      before: () => [world, next] = [new World(), 0],
      async run(entities) {
        entities.host(Jobs, world.codeFor(entities), {
          ...options,
          queue: { ...queue, group: ({ group }) => group, priority: ({ priority }) => priority },
        });
        const until = alarmOf(entities);
        for (; next < requests.length; next++) {
          const [verb, key] = requests[next]!;
          if (next >= KEYS.length) await until((next + 1 - KEYS.length) * REQUEST_GAP_MS / HOUR);
          if (verb === "start") await entities.at(Jobs, key).start(jobs[KEYS.indexOf(key)]!);
          else if (verb === "pauseBriefly") {
            await entities.pauseQueue(Jobs, { until: entities.system.clock.now() + 500 });
          } else if (verb === "pauseQueue" || verb === "resumeQueue") await entities[verb](Jobs);
          else await entities.at(Jobs, key)[verb]();
        }
        await until(1);
        const { running, idle, waiting, groups } = await entities.queue(Jobs);
        assertEquals([running, idle, waiting, groups], [0, 0, 0, []]);
        for (const key of KEYS) {
          const [{ kind }, history] = [await entities.at(Jobs, key).status(), await entities.at(Jobs, key).history()];
          if (kind !== "done" && history!.total > 0) {
            assertEquals([kind, world.effects.get(key)], ["undone", new Set()]);
          }
        }
      },
      after: () => assertLessOrEqual(world.most, queue.concurrency),
    }, sample(2));
  },
);
