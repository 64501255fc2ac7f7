/**
 * Aggregates the metrics of a process's stores, so that Prometheus and OpenTelemetry report the same values.
 * @module
 */

import type { DurableCounts, KindCounts, QueueCounts, ScheduleTimes, TroubleFigures } from "./instrument.ts";

/** One value for each name, such as that of a kind. */
export type FiguresByName = ReadonlyMap<string, number>;

/** The kind and name of a schedule, and the Unix time of a run in seconds. */
export type ScheduleFigure = readonly [kind: string, name: string, seconds: number];

type KeysOf<T, Value> = { [K in keyof T]-?: T[K] extends Value ? K : never }[keyof T];

/** The aggregated metrics of some stores for one scrape. Lists that several metrics share are read once. */
export class StoreFigures {
  readonly #stores: readonly DurableCounts[];
  #kinds: readonly KindCounts[] | undefined;
  #queues: Promise<(readonly QueueCounts[])[]> | undefined;
  #schedules: Promise<(readonly ScheduleTimes[])[]> | undefined;

  constructor(stores: Iterable<DurableCounts>) {
    this.#stores = [...stores];
  }

  /** The hosted kinds, once for each store. Reading them visits every shard. */
  get kinds(): readonly KindCounts[] {
    return this.#kinds ??= this.#stores.flatMap(({ kinds }) => [...kinds]);
  }

  /** Sums one count across the stores, by kind. */
  ofKinds(figure: Exclude<keyof KindCounts, "name" | "ended">): FiguresByName {
    return merged(this.kinds.map((kind) => [kind.name, kind[figure]]), sum);
  }

  /** The sum of a count of each queue, or the longest wait in seconds. */
  async ofQueues(figure: "running" | "idle" | "waiting" | "overrideCount" | "oldestSeconds"): Promise<FiguresByName> {
    const queues = (await (this.#queues ??= Promise.all(this.#stores.map((store) => store.queues())))).flat();
    return figure === "oldestSeconds"
      ? merged(queues.map(({ kind, oldestMs }) => [kind, oldestMs / 1_000]), Math.max)
      : merged(queues.map((queue) => [queue.kind, queue[figure] ?? 0]), sum);
  }

  /** The earliest time of each schedule, because that shows a store whose schedule has fallen behind. */
  async ofSchedules(run: "last" | "next"): Promise<readonly ScheduleFigure[]> {
    const all = (await (this.#schedules ??= Promise.all(this.#stores.map((store) => store.schedules())))).flat();
    const times = merged(all.map(({ kind, name, [run]: ms }) => [JSON.stringify([kind, name]), ms]), Math.min);
    return Array.from(times, ([names, ms]) => [...JSON.parse(names) as [string, string], ms / 1_000]);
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
  troubled(flag: KeysOf<TroubleFigures, boolean>): number {
    return this.#stores.filter(({ troubles }) => troubles[flag]).length;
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

function sum(a: number, b: number): number {
  return a + b;
}
