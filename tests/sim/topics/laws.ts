/**
 * The laws of topics, which `check.ts` tests on random histories:
 *
 * - order: A reset comes first. Between two resets, each publisher's items have no gap, repeat or reordering.
 * - silence: An item that is published after a reader's first reset arrives, or a later reset does. The exception is a
 *   publisher that has ended, and that the reader's node did not count as a living member when it published.
 * - healing: After the faults, an item of every node reaches every reader, without another reset.
 * - calm: Joins and leaves alone, also of nodes without topics, lose nothing and cause no second reset.
 * - end: After a close, every stream ends without an error.
 * @module
 */

import type { Clock } from "@cinema/cinema";
import type { ClusterNode } from "@cinema/cinema/cluster";
import { type Entities, type Published, type Topic, topic } from "@cinema/cinema/keyed";

/** The `n`th item that the run `by` has published to a key. */
export interface Item {
  readonly by: string;
  readonly n: number;
  readonly padding: string;
}

export const Items: Topic<Item> = topic<Item>("items");

/** One life of a process. */
export interface Run {
  readonly host: string;
  readonly id: string;
  readonly node: ClusterNode;
  readonly clock: Clock;
  readonly entities: Entities;
  readonly usesTopics: boolean;
  /** The number of its items, by key. */
  readonly counts: Map<string, number>;
  state: "running" | "leaving" | "gone";
}

/** A call of `publish`. */
export interface Publication {
  readonly run: Run;
  readonly key: string;
  readonly n: number;
  readonly tick: number;
  /** The runs that counted the publisher as a living member then. */
  readonly seenBy: readonly Run[];
}

/** Orders the events of one history, and collects its violations. */
export class History {
  readonly violations: string[] = [];
  readonly publications: Publication[] = [];
  readonly readers: Reader[] = [];
  #tick = 0;

  tick(): number {
    return ++this.#tick;
  }
}

/** Reads one key, and checks the order of its items. */
export class Reader {
  readonly run: Run;
  readonly key: string;
  /** The pause after each item. */
  paceMs: number;
  state: "reading" | "cancelled" | "ended" = "reading";
  readonly #history: History;
  readonly #source: ReadableStreamDefaultReader<Published<Item>>;
  readonly #resetTicks: number[] = [];
  readonly #received: Set<string> = new Set();
  readonly #highest: Map<string, number> = new Map();
  /** The publishers that have been heard since the last reset. */
  readonly #heard: Set<string> = new Set();

  constructor(history: History, { run, key, paceMs }: { run: Run; key: string; paceMs: number }) {
    this.#history = history;
    this.run = run;
    this.key = key;
    this.paceMs = paceMs;
    this.#source = run.entities.subscribe(Items, key).getReader();
    this.#read().catch((error) => this.violate("end", `failed with ${error}`));
  }

  cancel(): Promise<void> {
    this.state = "cancelled";
    return this.#source.cancel();
  }

  violate(law: string, what: string): void {
    this.#history.violations.push(`${law}: the reader of ${this.key} on ${this.run.id} ${what}`);
  }

  /** Checks the laws that hold once all items have had time to arrive. */
  checkHealed(healedTick: number, isCalm: boolean): void {
    const first = this.#resetTicks[0] ?? Infinity;
    const last = this.#resetTicks.at(-1) ?? Infinity;
    if (last > healedTick) this.violate("healing", "has no reset, or a needless one");
    if (isCalm && first !== last) this.violate("calm", `has ${this.#resetTicks.length} resets`);
    for (const { run, key, n, tick, seenBy } of this.#history.publications) {
      if (key !== this.key || tick < first || tick < last || this.#received.has(`${run.id}#${n}`)) continue;
      const isExcused = !isCalm && run.state !== "running" && !seenBy.includes(this.run);
      if (!isExcused) this.violate("silence", `has missed ${run.id}#${n}`);
    }
  }

  async #read(): Promise<void> {
    for (let next = await this.#source.read(); !next.done; next = await this.#source.read()) {
      if (next.value.kind === "value") this.#check(next.value.value);
      else {
        this.#resetTicks.push(this.#history.tick());
        this.#heard.clear();
      }
      if (this.paceMs > 0) await new Promise<void>((resolve) => this.run.clock.schedule(this.paceMs, resolve));
    }
    if (this.state === "reading") this.state = "ended";
  }

  #check({ by, n }: Item): void {
    const highest = this.#highest.get(by) ?? 0;
    if (this.#resetTicks.length === 0) this.violate("order", "began without a reset");
    if (this.#heard.has(by) ? n !== highest + 1 : n <= highest) {
      this.violate("order", `got ${by}#${n} after #${highest}`);
    }
    this.#heard.add(by);
    this.#highest.set(by, n);
    this.#received.add(`${by}#${n}`);
  }
}
