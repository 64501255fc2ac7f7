/**
 * A read-only view of a running system and its actors, for monitoring.
 * @module
 */

import type { AnyAddr } from "./addr.ts";
import type { SystemEvent, TroubleEvent, TroubleListener } from "./events.ts";
import { type ActorSystem, runtimeOf } from "./system.ts";
import { markOf } from "./mailbox_options.ts";
import type { ActivitySweep } from "./runtime/reporting/activity_sweep.ts";
import type { Cell } from "./runtime/life/cell.ts";
import type { Children } from "./runtime/life/children.ts";
import { concurrentOf, maxConcurrentOf } from "./runtime/running/concurrent.ts";
import type { Runtime } from "./runtime/life/runtime.ts";

/**
 * The current status of an actor:
 *
 * - `"starting"`: its `started` has not settled, and no message is handled yet;
 * - `"idle"`: it has nothing to do;
 * - `"busy"`: a handler, a hook or concurrent work has not settled, or messages are queued;
 * - `"restarting"`: it has failed, and waits for its backoff or its siblings, or its `started` has not settled yet;
 * - `"stopping"`: a stop was requested; it takes no messages, but may still handle those that it has.
 */
export type ActorStatus = "starting" | "idle" | "busy" | "restarting" | "stopping";

/** A snapshot of one actor. */
export interface ActorView {
  /** Its address; the same object in every snapshot. */
  readonly addr: AnyAddr;
  /** The last part of its id. */
  readonly label: string;
  /** The class of its first actor. */
  readonly className: string;
  /** The current status of the actor. */
  readonly status: ActorStatus;
  /** Messages and turns of the runtime in its mailbox. */
  readonly queued: number;
  /** The mailbox capacity in use, in the unit of its strategy. */
  readonly used: number;
  /** The high-water mark of its mailbox, in the unit of its strategy; it may be `Infinity`. */
  readonly capacity: number;
  /** The number of sends that are waiting for mailbox space, including tells that a restart has released. */
  readonly waiting: number;
  /** Messages and turns of the runtime that were taken out of its mailbox so far, apart from polls. */
  readonly taken: number;
  /** The number of restarts. */
  readonly restarts: number;
  /**
   * The time in milliseconds for which the promise of a handler or hook has been pending; undefined if there is none.
   */
  readonly busyMs: number | undefined;
  /** How many works of `ctx.concurrently` are running. */
  readonly concurrent: number;
  /** At this number of works the actor takes no message; it may be `Infinity`. */
  readonly maxConcurrent: number;
  /** How many children it has. */
  readonly childCount: number;
}

/** The mailboxes of all actors together. */
export interface MailboxTotals {
  /** Messages and turns of the runtime in them. */
  readonly queued: number;
  /** How many of them have reached their high-water mark, or have waiting senders. */
  readonly full: number;
  /** The number of sends that are waiting for mailbox space, including tells that a restart has released. */
  readonly waiting: number;
}

/** Reads a system on demand. All results are snapshots. */
export class Inspection {
  readonly #runtime: Runtime;
  readonly #cells: WeakMap<ActorView, Cell> = new WeakMap();

  /** Creates a view of `system`. */
  constructor(system: ActorSystem) {
    this.#runtime = runtimeOf(system);
  }

  /** How many actors are alive. */
  get living(): number {
    return this.#runtime.living;
  }

  /** How many turns all actors have taken so far, apart from polls. */
  get turns(): number {
    const { turns, polls } = this.#runtime.scheduler;
    return turns - polls;
  }

  /** How many top-level actors are alive. */
  get topLevelCount(): number {
    return this.#runtime.topLevel.size;
  }

  /** The first `count` top-level actors, in spawn order, or those that `sweep` chooses. */
  topLevel(count: number, sweep?: ActivitySweep): ActorView[] {
    return this.#views(this.#runtime.topLevel, count, sweep);
  }

  /** The first `count` children of an actor, in spawn order, or those that `sweep` chooses. */
  children(view: ActorView, count: number, sweep?: ActivitySweep): ActorView[] {
    return this.#views(this.#cells.get(view)?.childrenIfAny, count, sweep);
  }

  /** Adds up all mailboxes. The time for that grows with the number of actors. */
  mailboxes(): MailboxTotals {
    const totals = { queued: 0, full: 0, waiting: 0 };
    const families = [this.#runtime.topLevel];
    for (const family of families) {
      for (const { childrenIfAny, mailboxIfAny: mailbox, queued, options } of family.list()) {
        if (childrenIfAny !== undefined) families.push(childrenIfAny);
        if (mailbox === undefined) continue;
        totals.queued += queued;
        totals.waiting += mailbox.waitingMessages;
        if (mailbox.waitingMessages > 0 || (queued > 0 && mailbox.used >= markOf(options))) totals.full++;
      }
    }
    return totals;
  }

  /** Listens for trouble events until the system ends. This does not count as observing a failure. */
  listenForTroubles(listener: TroubleListener<TroubleEvent>): Disposable {
    return this.#runtime.events.listenForTroubles(listener as TroubleListener<SystemEvent>);
  }

  #views(children: Children | undefined, count: number, sweep: ActivitySweep | undefined): ActorView[] {
    if (children === undefined) return [];
    return (sweep?.choose(children, count) ?? children.first(count)).map((cell) => {
      const view = viewOf(cell);
      this.#cells.set(view, cell);
      return view;
    });
  }
}

function viewOf(cell: Cell): ActorView {
  const { addr, label, className, busyMs, queued, mailboxIfAny, childrenIfAny } = cell;
  return {
    addr,
    label,
    className,
    status: statusOf(cell),
    queued,
    used: mailboxIfAny?.used ?? 0,
    capacity: markOf(cell.options),
    waiting: mailboxIfAny?.waitingMessages ?? 0,
    taken: mailboxIfAny === undefined ? 0 : mailboxIfAny.taken - mailboxIfAny.polls,
    restarts: cell.loop.restarts,
    busyMs,
    concurrent: concurrentOf(cell),
    maxConcurrent: maxConcurrentOf(cell),
    childCount: childrenIfAny?.size ?? 0,
  };
}

function statusOf(cell: Cell): ActorStatus {
  const { isAlive, loop, busyMs, queued } = cell;
  if (!isAlive) return "stopping";
  if (loop.stage !== "running") return loop.stage;
  return busyMs !== undefined || queued > 0 || concurrentOf(cell) > 0 ? "busy" : "idle";
}
