/**
 * The async handlers that are running in one shard, and the pause that lets the shard move between them.
 *
 * A backlog of async handlers can take minutes, so a shard that moves forwards it to the next owner instead of draining
 * it. The old actors stay only to pass the replies back.
 * @module
 */

import type { Clock, ClockTimer } from "../../base/clock.ts";
import type { Cell } from "../../actor/runtime/life/cell.ts";
import { awaitedBy } from "../../actor/runtime/sending/waits.ts";
import { waitAtMost } from "../../base/waiting/delay.ts";
import type { AsyncTurn } from "../actor/turn/async_turn.ts";
import type { RunningTurns } from "../actor/entity_host.ts";
import { MOVE_PAUSES_MS, PAUSE_CHECK_MS } from "../limits.ts";

/** The shards of this process that are blocking new async handlers while their running ones finish. */
const pausingShards: Set<AsyncTurns> = new Set();

/**
 * Tracks the async handlers that are running in one shard, and pauses new ones before the shard moves.
 *
 * A handler that has started may have had effects, so it is never interrupted for a move. Instead the shard holds new
 * async handlers back until none is running, while it stays open for all other messages.
 */
export class AsyncTurns implements RunningTurns {
  readonly #clock: Clock;
  /** The running handlers, each with a promise for its completion if a caller is waiting for that. */
  readonly #running: Map<AsyncTurn, PromiseWithResolvers<void> | undefined> = new Map();
  #state: "open" | "pausing" | "paused" | "closed" = "open";
  /** The actors whose next async handler is blocked, each with the function that unblocks it. */
  readonly #blockedActors: Map<Cell, () => void> = new Map();
  /** The actors that running handlers are waiting for. Blocking those would deadlock. */
  #awaitedActors: ReadonlySet<Cell> = new Set();
  #checkTimer: ClockTimer | undefined;
  #pause: Promise<void> | undefined;
  #onPaused: (() => void) | undefined;
  #onBlocked: (() => void) | undefined;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** The number of running async handlers. */
  get size(): number {
    return this.#running.size;
  }

  /**
   * Returns a promise to wait for if an actor must not start an async handler now; see {@linkcode RunningTurns.hold}.
   */
  hold(cell: Cell): Promise<void> | undefined {
    const mustWait = this.#state === "paused" || (this.#state === "pausing" && !this.#awaitedActors.has(cell));
    if (!mustWait) return undefined;
    this.#onBlocked?.();
    return new Promise((resolve) => this.#blockedActors.set(cell, resolve));
  }

  add(turn: AsyncTurn): void {
    this.#running.set(turn, undefined);
  }

  delete(turn: AsyncTurn): void {
    this.#running.get(turn)?.resolve();
    this.#running.delete(turn);
    if (this.#running.size > 0 || this.#state !== "pausing") return;
    this.#setState("paused");
    this.#onPaused?.();
  }

  /** Blocks new async handlers, and resolves when none is running. Returns undefined if there is no need to wait. */
  pause(): Promise<void> | undefined {
    if (this.#running.size > 0 || this.#pause !== undefined) return this.#pause ??= this.#awaitPause();
    this.#setState("paused");
    return undefined;
  }

  /** Resolves with whether the pause blocks any async handler, now or before `end` settles. */
  isHeldBefore(end: Promise<unknown>): Promise<boolean> {
    return new Promise((resolve, reject) => {
      this.#onBlocked = () => resolve(true);
      if (this.#blockedActors.size > 0) resolve(true);
      end.then(() => resolve(false), reject);
    });
  }

  /** Resolves when the handlers that are running now have ended. */
  ended(): Promise<unknown> {
    return Promise.all([...this.#running].map(([turn, end = Promise.withResolvers<void>()]) => {
      this.#running.set(turn, end);
      return end.promise;
    }));
  }

  /** Allows new async handlers again. */
  resume(): void {
    this.#setState("open");
  }

  /** Aborts the running handlers, because the shard can no longer commit. */
  close(cause: unknown): void {
    this.#setState("closed");
    this.#onPaused?.();
    for (const turn of [...this.#running.keys()]) turn.abort(cause);
  }

  /**
   * Tries to reach a moment at which no async handler runs. Each attempt blocks new handlers for a limited time. If a
   * running handler outlasts that, new ones are allowed again until it ends, so that the shard does not stall. The last
   * attempt has no time limit.
   */
  async #awaitPause(): Promise<void> {
    for (const pauseMs of MOVE_PAUSES_MS) {
      await waitAtMost(this.#clock, pauseMs, this.#tryToPause());
      if (this.#state !== "pausing") return;
      this.#setState("open");
      await this.ended();
    }
    await this.#tryToPause();
  }

  #tryToPause(): Promise<void> {
    this.#setState(this.#running.size === 0 ? "paused" : "pausing");
    if (this.#state !== "pausing") return Promise.resolve();
    this.#unblockAwaitedActors();
    return new Promise((resolve) => this.#onPaused = resolve);
  }

  #unblockAwaitedActors(): void {
    this.#awaitedActors = awaitedBy(
      [...pausingShards].flatMap((turns) => [...turns.#running.keys()].map(({ cell }) => cell)),
    );
    for (const cell of this.#awaitedActors) this.#unblock(cell);
    this.#checkTimer = this.#clock.schedule(PAUSE_CHECK_MS, () => this.#unblockAwaitedActors());
  }

  #setState(state: "open" | "pausing" | "paused" | "closed"): void {
    if (this.#state === "closed") return;
    this.#state = state;
    if (state === "pausing") return void pausingShards.add(this);
    pausingShards.delete(this);
    this.#checkTimer?.cancel();
    if (state !== "paused") { for (const cell of this.#blockedActors.keys()) this.#unblock(cell); }
  }

  #unblock(cell: Cell): void {
    this.#blockedActors.get(cell)?.();
    this.#blockedActors.delete(cell);
  }
}
