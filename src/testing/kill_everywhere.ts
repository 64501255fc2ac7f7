/**
 * Crash testing: simulates a kill at every commit, and checks that the scenario still ends correctly.
 * @module
 */

import type { Clock, ClockTimer } from "../clock.ts";
import { Entities } from "../durable/entities.ts";
import { durableStoresOf, type WorkflowView } from "../durable/inspection.ts";
import { MemoryStore } from "../durable/store/memory/store.ts";
import type { Store } from "../durable/store/store.ts";
import { ActorSystem } from "../system.ts";
import { interceptedStore } from "./intercepted_store.ts";
import { ManualClock } from "./manual_clock.ts";

/** A test scenario that must end correctly wherever the process is killed. */
export interface Story {
  /** Resets external state, such as fake services, before each run. */
  readonly before?: (() => void) | undefined;
  /**
   * Hosts the entities and acts as their client, in virtual time. After a kill, the next process calls it again on the
   * same store.
   */
  readonly run: (entities: Entities) => Promise<unknown>;
  /** Checks the final result, and throws if it is wrong. */
  readonly after: () => void | Promise<void>;
}

/** Options of {@linkcode killEverywhere}. */
export interface KillOptions {
  /**
   * Kills per run. With `2`, each kill point is also combined with every later kill point of the next process.
   *
   * @default {1}
   */
  readonly kills?: 1 | 2;
}

/** How many open workflows the error lists when a story does not end. */
const OPEN_SHOWN_MAX = 3;

/** Virtual days that a story may take; long, because workflows may wait for people. */
const STORY_DAYS_MAX = 128;

/** Attempts after which a step is assumed never to succeed: almost a day of retries. */
const TRIES_MAX = 1_000;

/**
 * Runs a story in virtual time, then reruns it twice for each commit with a simulated kill: once before the commit, and
 * once after it is stored but before the process learns that. Returns the number of kills.
 *
 * @throws {Error} When `run` or `after` throws (see `cause`), or the story does not end. The message names the kill
 * points.
 *
 * @example
 * ```ts
 * import { Rejection } from "@cinema/cinema";
 * import { workflow } from "@cinema/cinema/durable";
 * import { killEverywhere } from "@cinema/cinema/testing";
 * import { assertEquals } from "@std/assert";
 *
 * const Orders = workflow<number, string>("order");
 * let paid = new Map<string, number>(); // a bank that does nothing twice for one key
 *
 * const kills = await killEverywhere({
 *   before: () => paid = new Map(),
 *   run: async (entities) => {
 *     entities.host(Orders, async (cents, { step }) => {
 *       await step("charge", ({ idempotencyKey }) => void paid.set(idempotencyKey, cents), {
 *         undo: (_, { idempotencyKey }) => paid.set(idempotencyKey, -cents),
 *       });
 *       return await step("ship", () => {
 *         throw new Rejection("No parcels today");
 *       });
 *     });
 *     const order = entities.at(Orders, "order-17");
 *     await order.start(900);
 *     await order.result().catch((error) => assertEquals(error.message, "No parcels today"));
 *   },
 *   after: () => assertEquals([...paid.values()], [900, -900]), // charged once, and refunded once
 * });
 * assertEquals(kills > 0, true);
 * ```
 */
export async function killEverywhere(story: Story, options?: KillOptions): Promise<number> {
  const { kills = 1 } = options ?? {};
  const places = await play(story, []);
  let killed = 0;
  for (let first = 1; first <= places; first++) {
    const after = await play(story, [first]);
    killed++;
    if (kills === 1) continue;
    for (let second = first + 1; second <= after; second++) {
      await play(story, [first, second]);
      killed += 2;
    }
  }
  return killed;
}

/** Runs a story with kills at the given points; returns how many kill points it passed. */
async function play(story: Story, killAt: readonly number[]): Promise<number> {
  story.before?.();
  const store = new MemoryStore();
  const clock = new ManualClock();
  const counter = { places: 0 };
  for (;;) {
    const process = new KillableProcess(clock, counter, killAt);
    const system = new ActorSystem({ clock: process, onUnobservedFailure: isSeenByTheStory });
    const entities = await Entities.open(system, { store: process.storeOf(store) });
    let end: { readonly error?: unknown } | undefined;
    story.run(entities).then(() => end = {}, (error) => end = { error });
    const idle = await runToTheEnd(clock, system);
    if (process.isDead) continue;
    const where = killAt.length === 0 ? "without a kill" : `killed at place ${killAt.join(" and ")}`;
    if (end === undefined) throw new Error(`The story does not come to its end, ${where}${openIn(system)}`, idle);
    if (end.error !== undefined) throw new Error(`The story has failed, ${where}`, { cause: end.error });
    await entities.close();
    const down = system.shutdown();
    await clock.runUntilIdle();
    await down;
    try {
      await story.after();
    } catch (cause) {
      throw new Error(`The story has ended badly, ${where}`, { cause });
    }
    return counter.places;
  }
}

/** Advances the time until no timer is left. Returns a `cause` if the story evidently never ends. */
async function runToTheEnd(clock: ManualClock, system: ActorSystem): Promise<{ readonly cause?: unknown }> {
  for (let days = 1;; days *= 2) {
    try {
      await clock.runUntilIdle({ maxMs: days * 86_400_000 });
      return {};
    } catch (cause) {
      if (days >= STORY_DAYS_MAX || openOnes(system).some(({ tries = 0 }) => tries > TRIES_MAX)) return { cause };
    }
  }
}

function openOnes(system: ActorSystem): readonly WorkflowView[] {
  return durableStoresOf(system).views.flatMap((view) => view.workflows(OPEN_SHOWN_MAX).shown);
}

/** Describes the open workflows and their current steps. */
function openIn(system: ActorSystem): string {
  return openOnes(system).map(({ workflow, key, status, step, error }) =>
    `; ${workflow} "${key}" is ${status}${step === undefined ? "" : ` at "${step}"`}${
      error === undefined ? "" : `: ${error}`
    }`
  ).join("");
}

/** A simulated process. Once it is killed, its timers, yields and commits never complete, so it does nothing more. */
class KillableProcess implements Clock {
  readonly tickMs = 0;
  isDead = false;
  readonly #clock: ManualClock;
  readonly #counter: { places: number };
  readonly #killAt: readonly number[];
  readonly #timers: Set<ClockTimer> = new Set();

  constructor(clock: ManualClock, counter: { places: number }, killAt: readonly number[]) {
    this.#clock = clock;
    this.#counter = counter;
    this.#killAt = killAt;
  }

  now(): number {
    return this.#clock.now();
  }

  schedule(delayMs: number, callback: () => void): ClockTimer {
    const timer = this.#clock.schedule(delayMs, () => {
      this.#timers.delete(timer);
      if (!this.isDead) callback();
    });
    this.#timers.add(timer);
    return {
      cancel: () => {
        this.#timers.delete(timer);
        timer.cancel();
      },
    };
  }

  async yield(): Promise<void> {
    await this.#clock.yield();
    if (this.isDead) await NEVER;
  }

  /** Wraps the store with a kill point before and after each commit. */
  storeOf(store: MemoryStore): Store {
    return interceptedStore(store, {
      commit: async (commit) => {
        await this.#place();
        const result = await commit();
        await this.#place();
        return result;
      },
    });
  }

  async #place(): Promise<void> {
    if (!this.isDead && this.#killAt.includes(++this.#counter.places)) {
      this.isDead = true;
      for (const timer of this.#timers) timer.cancel();
    }
    await this.yield();
  }
}

const NEVER: Promise<never> = new Promise(() => {});

/** Ignores actor failures, because the story's own checks decide the result. */
function isSeenByTheStory(): void {}
