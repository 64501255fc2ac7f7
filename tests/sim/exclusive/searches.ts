/**
 * Checks the results of `entities.running` and `entities.locate`.
 *
 * - Until a split, a key that runs throughout a call is found, even if its state moves meanwhile. A restart of
 *   a single seed node suspends this for a moment.
 * - A listing is in order, and so names no key twice.
 * - A key that never got a message is not found. A call fails only with a `MessageError`, which says why.
 *
 * @module
 */

import { AskTimeoutError, MessageError } from "../../../mod.ts";
import type { Life, Lives } from "./lives.ts";
import type { Incarnation, Scene } from "./scene.ts";

/** A key that a call has not found, although its last actor may still have run, or passed its state on. */
interface Miss {
  readonly call: string;
  readonly life: Life;
  readonly endedAtMs: number;
}

/** The records of all listings and lookups of a history. */
export class Searches {
  /** How many calls have returned a result. */
  answered = 0;
  readonly #scene: Scene;
  readonly #lives: Lives;
  readonly #misses: Miss[] = [];

  constructor(scene: Scene, lives: Lives) {
    this.#scene = scene;
    this.#lives = lives;
  }

  /** Runs a call that must find those of the `wanted` keys that run, and no others. */
  async record(caller: Incarnation, wanted: readonly string[], search: () => Promise<string[]>): Promise<void> {
    const scene = this.#scene;
    const startedAtMs = scene.sim.now;
    const call = `the search of ${caller.id} from ${startedAtMs.toFixed(0)} ms`;
    const before = wanted.flatMap((key) => this.#lives.latest(key) ?? []);
    const found = await search().catch((error) => {
      const isVague = error instanceof AskTimeoutError && !/the node \w|the store|no node hosts/.test(error.message);
      if (isVague || !(error instanceof MessageError)) scene.report(`${call} failed with ${error}`);
    });
    if (found === undefined) return;
    this.answered++;
    if (`${found}` !== `${wanted.filter((key) => found.includes(key)).sort()}`) scene.report(`${call} found ${found}`);
    if (scene.wasDividedSince(startedAtMs)) return;
    for (const life of before) {
      if (found.includes(life.key) || scene.isSplit(life.key)) continue;
      this.#misses.push({ call, life, endedAtMs: scene.sim.now });
    }
  }

  /** Judges the misses. Only the end of a history shows whether a state that was on its way has arrived. */
  check(): void {
    for (const { call, life, endedAtMs } of this.#misses) {
      if (!runsBeyond(life, endedAtMs)) continue;
      this.#scene.report(`${life.key} ran throughout ${call} to ${endedAtMs.toFixed(0)} ms, but was not found`);
    }
  }
}

/** Whether an actor, or one that has inherited its state, ended after a time. */
function runsBeyond({ endedAtMs, host, heir }: Life, timeMs: number): boolean {
  return (endedAtMs ?? host.endedAtMs ?? Infinity) > timeMs || (heir !== undefined && runsBeyond(heir, timeMs));
}
