/**
 * Checks each new actor against the earlier actors of its key.
 *
 * - No key has two actors, unless the node of either has been away, or a node that was apart has used their shard.
 * - With a store, no actor handles a message after a later one on another node has, unless a node was unfenced.
 * - No list is inherited twice, in part, or from an actor that stopped itself or failed.
 * - Until a split, an actor inherits the list of its predecessor, unless that ended by itself or a node was killed.
 *
 * @module
 */

import type { Incarnation, Scene } from "./scene.ts";

/** How long before an actor's end a kill can cost its state: the sender may not know yet that the receiver is dead. */
const KILL_WINDOW_MS = 3_000;

/** The record of one actor instance. */
export interface Life {
  readonly id: number;
  readonly key: string;
  readonly host: Incarnation;
  readonly list: number[];
  endedAtMs?: number;
  /** Why the actor ended, unless it was moved or shut down. */
  cause?: "quit" | "failed" | "idle";
  isUsed?: true;
  heir?: Life;
}

/** What an actor hands over. */
export interface ListState {
  readonly lifeId: number;
  readonly list: number[];
}

/** The records of all actors of a history. */
export class Lives {
  readonly #scene: Scene;
  readonly #all: Life[] = [];
  #lastKillAtMs = -Infinity;

  constructor(scene: Scene) {
    this.#scene = scene;
  }

  get movedStates(): number {
    return this.#all.filter(({ heir }) => heir !== undefined).length;
  }

  latest(key: string): Life | undefined {
    return this.#all.findLast((life) => life.key === key);
  }

  living(key: string): Life[] {
    return this.#all.filter((life) => life.key === key && life.endedAtMs === undefined && life.host.stage !== "ended");
  }

  recordKill(): void {
    this.#lastKillAtMs = this.#scene.sim.now;
  }

  /** Checks and records a call of the factory. */
  start(key: string, host: Incarnation, state: ListState | undefined): Life {
    const life: Life = { id: this.#all.length, key, host, list: [...state?.list ?? []] };
    const previous = this.latest(key);
    const isUnaware = host.wasApart && this.#scene.wasDividedSince(this.#scene.sim.now);
    if (isUnaware && state === undefined) this.#scene.splitShardOf(key);
    this.#scene.note(`${nameOf(life)} starts ${state ? `with the list of actor ${state.lifeId}` : "afresh"}`);
    for (const other of this.#scene.isShardSplit(key) ? [] : this.living(key)) {
      if (!other.host.wasAway && !host.wasAway) this.#scene.report(`${nameOf(life)} started beside ${nameOf(other)}`);
    }
    if (state !== undefined) this.#inherit(life, this.#all[state.lifeId]!, previous!);
    else if (previous && this.#owesState(previous)) this.#scene.report(`The list of ${nameOf(previous)} was lost`);
    this.#all.push(life);
    return life;
  }

  recordMessage(life: Life, id: number): void {
    const { key, host, list } = life;
    const rival = this.#all.slice(life.id).find((later) => later.key === key && later.host !== host && later.isUsed);
    const isFenced = this.#scene.hasStore && !host.wasUnfenced && !rival?.host.wasUnfenced;
    if (rival && isFenced) this.#scene.report(`${nameOf(life)} handled a message after ${nameOf(rival)}`);
    life.isUsed = true;
    list.push(id);
  }

  end(life: Life): void {
    life.endedAtMs = this.#scene.sim.now;
    this.#scene.note(`${nameOf(life)} ends: ${life.cause ?? "moved or shut down"}`);
  }

  #inherit(heir: Life, source: Life, previous: Life): void {
    const { hasStore } = this.#scene;
    const report = (how: string) => this.#scene.report(`${nameOf(heir)} inherited from ${nameOf(source)}, ${how}`);
    if (source.key !== heir.key || `${source.list}` !== `${heir.list}`) report("but got a wrong list");
    if (source.heir !== undefined) report("which already had an heir");
    if (source.cause === "quit" || source.cause === "failed") report(`which had ${source.cause}`);
    // A node that returns from a split keeps its old states, unless a store tells it that they are stale.
    // The store cannot tell a node that has released its claims, and only drains.
    const isUninformed = !hasStore || (heir.host.wasAway && heir.host.stage === "closing");
    const mayBeStale = this.#scene.isSplit(heir.key) && (isUninformed || previous.host.wasAway);
    if (source !== previous && !mayBeStale) report(`although ${nameOf(previous)} was later`);
    source.heir = heir;
  }

  #owesState({ key, cause, endedAtMs }: Life): boolean {
    if (this.#scene.option !== "handover" || this.#scene.isSplit(key) || cause !== undefined) return false;
    return endedAtMs !== undefined && this.#lastKillAtMs < endedAtMs - KILL_WINDOW_MS;
  }
}

function nameOf({ id, key, host }: Life): string {
  return `actor ${id} (${key} on ${host.id})`;
}
