/**
 * The laws of a queue that an operator changes, and their judge.
 * @module
 */

import { isDeepStrictEqual } from "node:util";
import type { QueueStatus } from "@cinema/cinema/durable";
import type { History } from "../runner/history.ts";
import { isFirstStart } from "../world/calm.ts";
import type { Replicas } from "../world/replicas.ts";
import { GROUPS, LIMIT_NAMES, type LimitName } from "./plan.ts";
import type { Period, Settings } from "./settings.ts";

export const LAWS = {
  "the limits in force hold": "No job is admitted beyond a group's override, the queue's override or the hosted limit.",
  "the rates in force hold": "In no period do more jobs and retries begin than the rates in force allow.",
  "a pause holds": "No job begins, retries or continues after a sleep while its group or its queue is paused.",
  "a paused group delays no other": "The jobs of the other groups end while a group stays paused.",
  "a change is stored": "The status shows what the latest calls have set, whatever has failed since.",
  "a released queue drains": "When all overrides and pauses are removed, each job ends, and no slot stays taken.",
} as const;

export type Law = keyof typeof LAWS;

/** An attempt of a step whose result was stored, or a whole job from its first such attempt to its last. */
export interface Span {
  readonly key: string;
  readonly group: string;
  /** When the job's start was sent. */
  readonly startedAt: number;
  readonly began: number;
  readonly ended: number;
}

/** A call of a step's function, whatever became of it. */
export interface Beginning extends Omit<Span, "ended"> {
  readonly step: number;
  readonly attempt: number;
  /** Whether a process has begun the same attempt before, and has lost it. */
  readonly isRepeat: boolean;
}

/** Without faults, a job begins to work within this time after the queue has admitted it. */
const ADMISSION_MS = 1_000;

/** Judges one history. The time of an admission cannot be observed, so each law allows for all possible times. */
export class Judge {
  readonly #history: History<Law>;
  readonly #replicas: Replicas;
  readonly #settings: Settings;

  constructor(history: History<Law>, replicas: Replicas, settings: Settings) {
    this.#history = history;
    this.#replicas = replicas;
    this.#settings = settings;
  }

  /** Judges when the jobs have worked. `steps` has the stored attempts of each job, in their order. */
  checkWork(steps: readonly Span[]): void {
    const jobs = [...Map.groupBy(steps, ({ key }) => key).values()]
      .map((own): Span => ({ ...own[0]!, ended: own.at(-1)!.ended }));
    this.#checkLimit("concurrency", undefined, steps);
    this.#checkLimit("limit", undefined, jobs);
    for (const [group, own] of Map.groupBy(jobs, ({ group }) => group)) {
      this.#checkLimit("groupLimit", group, own);
    }
    for (const [group, own] of Map.groupBy(steps, ({ group }) => group)) {
      this.#checkLimit("groupConcurrency", group, own);
    }
    for (const step of steps) this.#checkPauses(step);
  }

  /** Judges when attempts have begun. The rates count all but the first attempt of a later step. */
  checkBeginnings(beginnings: readonly Beginning[]): void {
    const counted = beginnings.filter(({ step, attempt, isRepeat }) => step === 0 || attempt > 1 || isRepeat);
    this.#checkRate("rate", undefined, counted);
    for (const [group, own] of Map.groupBy(counted, ({ group }) => group)) this.#checkRate("groupRate", group, own);
  }

  /** Compares a status that was read during `period` with the calls that were made before. */
  checkStatus(status: QueueStatus, period: Period): void {
    for (const group of [undefined, ...GROUPS]) {
      const shown = group === undefined ? status : status.groups.find(({ name }) => name === group);
      const overrides: QueueStatus["overrides"] = shown?.overrides;
      for (const name of LIMIT_NAMES) {
        const possible = this.#settings.stored(name, group, period);
        if (!possible.includes(undefined)) this.#history.cover("a change is stored");
        if (possible.some((value) => isDeepStrictEqual(value, overrides?.[name]))) continue;
        this.#history.violate("a change is stored", `${nameOf(group)} has the ${name} ${textOf(overrides?.[name])}`);
      }
      const mayBePaused = this.#settings.stored("pause", group, period).some((end) => end !== undefined);
      if (shown?.isPaused ? mayBePaused : !this.#settings.isPaused(group, period)) continue;
      this.#history.violate("a change is stored", `${nameOf(group)} is ${shown?.isPaused ? "" : "not "}paused`);
    }
  }

  /** Of the spans that overlap, the one that was admitted last must have found a free slot. */
  #checkLimit(name: Exclude<LimitName, "rate" | "groupRate">, group: string | undefined, spans: readonly Span[]): void {
    for (const { began: to } of spans) {
      const open = spans.filter(({ began, ended }) => began <= to && to < ended);
      const period = { from: Math.max(...open.map((span) => this.#earliestAdmission(span))), to };
      const limit = Math.max(...this.#settings.inForce(name, group, period).map((value) => value ?? Infinity));
      if (open.length === limit && this.#isOverridden(name, group, period)) {
        this.#history.cover("the limits in force hold");
      }
      if (open.length <= limit) continue;
      const keys = open.map(({ key }) => key);
      const text = `At ${to}, ${keys} exceed the ${name} ${limit} of ${nameOf(group)}`;
      return this.#history.violate("the limits in force hold", text, ...keys);
    }
  }

  #checkRate(name: "rate" | "groupRate", group: string | undefined, all: readonly Beginning[]): void {
    // A new rate reaches a working job only when it next waits, and a crash is no wait.
    const jobs = all.filter(({ startedAt, began, isRepeat }) =>
      (!isRepeat && this.#isQuietUntil(began)) ||
      !this.#settings.inForce(name, group, { from: startedAt, to: began }).includes(undefined)
    );
    for (const from of jobs.map((job) => this.#earliestCount(job))) {
      for (const { began: to } of jobs.filter(({ began }) => began >= from)) {
        const period = { from, to };
        const rates = this.#settings.inForce(name, group, period);
        // A change of the period begins another window, and so may a change of the queue's period for a group.
        const periods = (scope: string | undefined) =>
          new Set(this.#settings.inForce(name, scope, period).map((rate) => rate?.per));
        if (rates[0] === undefined || periods(group).size > 1 || periods(undefined).size > 1) continue;
        if (to - from >= rates[0].per - this.#replicas.skewMsAt(from) - this.#replicas.skewMsAt(to)) continue;
        const keys = jobs.filter((job) => this.#earliestCount(job) >= from && job.began <= to).map(({ key }) => key);
        const count = Math.max(...rates.map((rate) => rate!.count));
        if (keys.length === count && this.#isOverridden(name, group, period)) {
          this.#history.cover("the rates in force hold");
        }
        if (keys.length <= count) continue;
        const text = `From ${from} to ${to}, ${keys} exceed the ${name} ${count} of ${nameOf(group)}`;
        return this.#history.violate("the rates in force hold", text, ...keys);
      }
    }
  }

  #checkPauses(span: Span): void {
    const { key, group, startedAt, began } = span;
    const period = { from: this.#earliestAdmission(span), to: began + this.#replicas.skewMsAt(began) };
    if (this.#settings.isPaused(group, { from: startedAt, to: startedAt })) this.#history.cover("a pause holds");
    for (const scope of [group, undefined].filter((scope) => this.#settings.isPaused(scope, period))) {
      this.#history.violate("a pause holds", `${key} has begun at ${began}, while ${nameOf(scope)} was paused`, key);
    }
  }

  /** After a fault, any time can pass between an admission and the step that it allows. */
  #earliestAdmission({ startedAt, began }: Span): number {
    return this.#isQuietUntil(began) ? Math.max(startedAt, began - ADMISSION_MS) : startedAt;
  }

  /** An attempt begins soon after its count, whatever the faults. One that was overdue doubles that time. */
  #earliestCount({ startedAt, began }: Beginning): number {
    return Math.max(startedAt, began - (this.#isQuietUntil(began) ? 1 : 2) * ADMISSION_MS);
  }

  #isQuietUntil(time: number): boolean {
    return this.#replicas.fleet.troublesIn(0, time).every(isFirstStart);
  }

  #isOverridden(name: LimitName, group: string | undefined, period: Period): boolean {
    return [group, undefined].some((scope) => !this.#settings.stored(name, scope, period).includes(undefined));
  }
}

function nameOf(group: string | undefined): string {
  return group ?? "the queue";
}

function textOf(limit: unknown): string {
  return typeof limit === "object" ? JSON.stringify(limit) : `${limit}`;
}
