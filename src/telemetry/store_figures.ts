/**
 * Aggregates the metrics of a process's stores, so that Prometheus and OpenTelemetry report the same values.
 * @module
 */

import type { DurableCounts, KindCounts, QueueCounts, ScheduleTimes, TroubleFigures } from "../actor/spi.ts";

/** One value for each name, such as that of a kind. */
type FiguresByName = ReadonlyMap<string, number>;

/** One value of a metric, after the values of its labels. */
export type Series = readonly [...labels: string[], value: number];

/** The counts of a store that only grow. */
type StoreTotals = Record<"refusedCalls" | "abortedSteps" | "lentShards", number>;

type KeysOf<T, Value> = { [K in keyof T]-?: T[K] extends Value ? K : never }[keyof T];

/** The aggregated metrics of some stores for one scrape. Lists that several metrics share are read once. */
export class StoreFigures {
  readonly #stores: readonly DurableCounts[];
  readonly #closed: StoreTotals | undefined;
  #kinds: readonly KindCounts[] | undefined;
  #queues: Promise<(readonly QueueCounts[])[]> | undefined;
  #schedules: Promise<(readonly ScheduleTimes[])[]> | undefined;

  /** `closed` has the totals of the stores that were closed. */
  constructor(stores: Iterable<DurableCounts>, closed?: StoreTotals) {
    this.#stores = [...stores];
    this.#closed = closed;
  }

  /** Sums what waits in the stores. It has no value while no store is open. */
  pending(figure: KeysOf<DurableCounts, number>): readonly Series[] {
    return this.#stores.length === 0 ? [] : [[this.#stores.map((store) => store[figure]).reduce(sum)]];
  }

  /** Sums a count that only grows. */
  total(figure: keyof StoreTotals): readonly Series[] {
    return [[this.#stores.map((store) => store[figure]).reduce(sum, this.#closed?.[figure] ?? 0)]];
  }

  /** The hosted kinds, once for each store. Reading them visits every shard. */
  get #allKinds(): readonly KindCounts[] {
    return this.#kinds ??= this.#stores.flatMap(({ kinds }) => [...kinds]);
  }

  /** Sums one count across the stores, by kind. */
  ofKinds(figure: Exclude<keyof KindCounts, "name" | "ended">): FiguresByName {
    return merged(this.#allKinds.map((kind) => [kind.name, kind[figure]]), sum);
  }

  /** The ended workflows by kind and cause. Each series begins at 0, so that a first failure is an increase. */
  ofEnds(): readonly Series[] {
    const ends = this.#allKinds.flatMap(({ name, ended = {} }) => Object.entries(ended).map((end) => ({ name, end })));
    return mergedPairs(ends.map(({ name, end: [cause, count] }) => [[name, cause], count]), sum);
  }

  /** The sum of a count of each queue, or the longest wait in seconds. */
  async ofQueues(figure: "running" | "idle" | "waiting" | "overrideCount" | "oldestSeconds"): Promise<FiguresByName> {
    const queues = (await (this.#queues ??= Promise.all(this.#stores.map((store) => store.queues())))).flat();
    return figure === "oldestSeconds"
      ? merged(queues.map(({ kind, oldestMs }) => [kind, oldestMs / 1_000]), Math.max)
      : merged(queues.map((queue) => [queue.kind, queue[figure] ?? 0]), sum);
  }

  /** The earliest time of each schedule in seconds, because that shows a store whose schedule has fallen behind. */
  async ofSchedules(run: "last" | "next"): Promise<readonly Series[]> {
    const all = (await (this.#schedules ??= Promise.all(this.#stores.map((store) => store.schedules())))).flat();
    return mergedPairs(all.map(({ kind, name, [run]: ms }) => [[kind, name], ms && ms / 1_000]), Math.min);
  }

  /** The highest lag of each projection, in seconds. */
  ofProjections(): FiguresByName {
    const projections = this.#stores.flatMap(({ projections }) => projections);
    return merged(projections.map(({ name, behindMs }) => [name, behindMs / 1_000]), Math.max);
  }

  /** The maximum of a health gauge across the stores, by kind. */
  async ofTroubles(figure: KeysOf<TroubleFigures, () => unknown>): Promise<FiguresByName> {
    return merged((await Promise.all(this.#stores.map(({ troubles }) => troubles[figure]()))).flat(), Math.max);
  }

  /** How many stores have the given health flag set. */
  troubled(flag: KeysOf<TroubleFigures, boolean>): readonly Series[] {
    return [[this.#stores.filter(({ troubles }) => troubles[flag]).length]];
  }
}

function merged(
  values: readonly (readonly [name: string, value: number | undefined])[],
  combine: (a: number, b: number) => number,
): FiguresByName {
  const byName = new Map<string, number>();
  for (const [name, value] of values) {
    if (value !== undefined) byName.set(name, byName.has(name) ? combine(byName.get(name)!, value) : value);
  }
  return byName;
}

function mergedPairs(
  values: readonly (readonly [names: [string, string], value: number | undefined])[],
  combine: (a: number, b: number) => number,
): Series[] {
  const byNames = merged(values.map(([names, value]) => [JSON.stringify(names), value]), combine);
  return Array.from(byNames, ([names, value]) => [...JSON.parse(names) as string[], value]);
}

function sum(a: number, b: number): number {
  return a + b;
}
