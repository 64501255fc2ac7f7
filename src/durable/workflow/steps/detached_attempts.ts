/**
 * Attempts that have outlived their run, because a restart of the store has ended the claim of its shard. The next run
 * adopts them in place of their retries; see `common/adoption_rule.ts`.
 * @module
 */

import { type AttemptFacts, isAwaitedAttempt } from "../../common/adoption_rule.ts";
import type { RunningStep } from "../../host/event_loop.ts";
import type { DetachedSteps } from "../../host/features.ts";
import type { Try } from "./try.ts";
import type { TryResult } from "./try_result.ts";

/** An attempt that has begun. */
export interface BegunAttempt {
  readonly attempt: Try;
  readonly result: Promise<TryResult>;
  readonly about: RunningStep;
}

/** An attempt without a task. */
export interface DetachedAttempt extends BegunAttempt, AttemptFacts {}

/** Reports attempts that are thrown away, which were still running or had ended. */
export type RepeatReporter = (steps: readonly RunningStep[], state: "running" | "ended") => void;

/** The detached attempts of one shard. Those that run keep their permits and their timeouts. */
export class DetachedAttempts implements DetachedSteps {
  /** By the key of the workflow, and then by the name of the step. */
  readonly #attempts: Map<string, Map<string, DetachedAttempt>> = new Map();
  readonly report: RepeatReporter;

  constructor(report: RepeatReporter) {
    this.report = report;
  }

  /** The keys of their workflows. */
  get keys(): readonly string[] {
    return [...this.#attempts.keys()];
  }

  add(detached: DetachedAttempt): void {
    const { key, step } = detached.about;
    this.#attempts.set(key, (this.#attempts.get(key) ?? new Map()).set(step, detached));
    detached.attempt.detach(() => {
      this.#attempts.get(key)?.delete(step);
      this.#discard([detached]);
    });
  }

  /** Takes the attempt of a step out, if it is the one that its new task would make. */
  take({ key, step }: RunningStep, awaited: AttemptFacts): DetachedAttempt | undefined {
    const detached = this.#attempts.get(key)?.get(step);
    if (detached === undefined || !isAwaitedAttempt(detached, awaited)) return undefined;
    this.#attempts.get(key)!.delete(step);
    return detached;
  }

  /** Aborts those that the run of a workflow has not adopted. Only the steps that `isRepeated` are reported. */
  abortOf(key: string, isRepeated: (step: string) => boolean): void {
    const attempts = this.#attempts.get(key);
    if (this.#attempts.delete(key)) this.#discard([...attempts!.values()], isRepeated);
  }

  abort(): void {
    const all = this.#attempts.values().flatMap((attempts) => attempts.values()).toArray();
    this.#attempts.clear();
    this.#discard(all);
  }

  #discard(all: readonly DetachedAttempt[], isRepeated?: (step: string) => boolean): void {
    const repeated = all.filter(({ about }) => isRepeated?.(about.step) ?? true);
    for (const [hasEnded, some] of Map.groupBy(repeated, ({ attempt }) => attempt.runningStep === undefined)) {
      this.report(some.map(({ about }) => about), hasEnded ? "ended" : "running");
    }
    for (const { attempt } of all) attempt.abandon();
  }
}
