/**
 * The keys to which an outbox sends calls. Each has a target of its own, and so its own order and its own window.
 * @module
 */

import type { OutgoingSession } from "./outgoing.ts";
import type { RemoteTarget } from "./target.ts";

/** The number of targets from which the idle ones are dropped. */
const TARGETS_KEPT = 2_048;

/** The key targets of one outbox, and the turns that they take on its connection. */
export class KeyTargets {
  /** The targets with queued messages. */
  readonly stalled: Set<RemoteTarget> = new Set();
  /** The stalled targets whose own windows may have room, in the order of their turns. */
  readonly #ready: Set<RemoteTarget> = new Set();
  /** By service, and then by key. */
  readonly #targets: Map<string, Map<string, RemoteTarget>> = new Map();
  #size = 0;
  #sweepAt = TARGETS_KEPT;
  /** Whether a backlog has raised `#sweepAt`, so that its targets must be dropped when it ends. */
  #hasGrown = false;

  find(service: string, key: string): RemoteTarget | undefined {
    return this.#targets.get(service)?.get(key);
  }

  /** Adds the target of a key that has none. */
  add(target: RemoteTarget): RemoteTarget {
    if (this.#size >= this.#sweepAt) {
      this.#dropIdle();
      this.#hasGrown = this.#sweepAt > TARGETS_KEPT;
    }
    if (!this.#targets.has(target.name)) this.#targets.set(target.name, new Map());
    this.#targets.get(target.name)!.set(target.key!, target);
    this.#size++;
    return target;
  }

  /** Notes that a message of a target was queued. */
  stall(target: RemoteTarget): void {
    this.stalled.add(target);
    this.#ready.add(target);
  }

  /** Notes that the queue of a target is empty. */
  unstall(target: RemoteTarget): void {
    this.stalled.delete(target);
    this.#ready.delete(target);
    if (this.stalled.size > 0 || !this.#hasGrown) return;
    this.#hasGrown = false;
    this.#dropIdle();
  }

  /** Gives a target a turn after those that wait already, because its window may have opened. */
  makeReady(target: RemoteTarget): void {
    if (target.waiting > 0) this.#ready.add(target);
  }

  /** Lets the ready targets send while the connection has room. A target whose own window is closed costs nothing. */
  sendWaiting(session: OutgoingSession, now: () => number): void {
    if (this.#ready.size === 0) return;
    for (const target of this.#ready) {
      if (!session.canCall()) return;
      this.#ready.delete(target);
      target.sendWaiting(session, now);
      if (!session.canCall()) this.makeReady(target);
    }
  }

  #dropIdle(): void {
    for (const byKey of this.#targets.values()) {
      for (const [key, target] of byKey) {
        if (!target.isIdle) continue;
        byKey.delete(key);
        this.#size--;
      }
    }
    this.#sweepAt = Math.max(TARGETS_KEPT, 2 * this.#size);
  }
}
