/**
 * Finds the busy and the troubled actors among siblings that are too many to show in full. Each snapshot examines only
 * a limited number of actors and the next continues from there, so the cost does not depend on how many actors exist.
 * @module
 */

import type { Cell } from "../life/cell.ts";
import type { Children } from "../life/children.ts";

/** How many new actors a snapshot examines, across all sets of siblings. That takes about a millisecond. */
const STRIDE = 2_500;

/** Snapshots for which an actor stays listed after it was last active, so that rows do not flicker. */
const LINGER = 10;

/** The sweep's state for one set of siblings. It does not keep ended actors in memory. */
interface Family {
  readonly cursor: WeakRef<Cell> | undefined;
  /** How many messages each actor had taken at the previous snapshot. */
  readonly taken: WeakMap<Cell, number>;
  readonly active: readonly { readonly cell: WeakRef<Cell>; readonly seenAt: number }[];
}

/** Chooses the children to show. */
export class ActivitySweep {
  readonly #hasFailed: (id: string) => boolean;
  readonly #families: WeakMap<Children, Family> = new WeakMap();
  #snapshot = 0;
  #swept = 0;
  #stride = STRIDE;

  /** `hasFailed` says whether the actor with an id is failing, or has failed recently. */
  constructor(hasFailed: (id: string) => boolean) {
    this.#hasFailed = hasFailed;
  }

  /** Begins a snapshot. */
  next(): void {
    this.#snapshot++;
    this.#stride = Math.ceil(STRIDE / Math.max(1, this.#swept));
    this.#swept = 0;
  }

  /** Up to `count` children: the troubled ones, the busy ones, and then the oldest. The oldest are listed first. */
  choose(children: Children, count: number): Cell[] {
    const oldest = children.first(count);
    if (count === 0 || children.size <= count) return oldest;
    const chosen = new Set(this.#sweep(children, count));
    for (const cell of oldest) if (chosen.size < count) chosen.add(cell);
    return [...new Set([...oldest.filter((cell) => chosen.has(cell)), ...chosen])];
  }

  #sweep(children: Children, count: number): Cell[] {
    this.#swept++;
    const before = this.#families.get(children);
    const seenAt = new Map<Cell, number>();
    for (const { cell: ref, seenAt: at } of before?.active ?? []) {
      const cell = ref.deref();
      if (cell !== undefined && isAmong(children, cell) && this.#snapshot - at < LINGER) seenAt.set(cell, at);
    }
    // An actor with fast handlers always looks idle, so windows overlap to compare two samples of its message count.
    const window = windowOf(children, before?.cursor?.deref(), 2 * this.#stride);
    const taken = new WeakMap<Cell, number>();
    const troubled = new Set<Cell>();
    for (const cell of [...seenAt.keys(), ...window]) {
      const now = cell.mailboxIfAny?.taken ?? 0;
      taken.set(cell, now);
      if (this.#isTroubled(cell)) troubled.add(cell);
      const isBusy = cell.queued > 0 || cell.busyMs !== undefined || now !== (before?.taken.get(cell) ?? now);
      if (isBusy || troubled.has(cell)) seenAt.set(cell, this.#snapshot);
    }
    const active = [...new Set([...troubled, ...seenAt.keys()])].slice(0, count);
    const next = window[this.#stride];
    this.#families.set(children, {
      cursor: next && new WeakRef(next),
      taken,
      active: active.map((cell) => ({ cell: new WeakRef(cell), seenAt: seenAt.get(cell)! })),
    });
    return active;
  }

  #isTroubled(cell: Cell): boolean {
    const { loop, mailboxIfAny: mailbox } = cell;
    if (loop.stage === "restarting" || (mailbox?.waiting ?? 0) > 0) return true;
    return (mailbox !== undefined || loop.restarts > 0) && this.#hasFailed(cell.id);
  }
}

/** Up to `count` children from `start` on, continuing with the oldest after the youngest. */
function windowOf(children: Children, start: Cell | undefined, count: number): Cell[] {
  const [oldest] = children.first(1);
  const cells: Cell[] = [];
  let cell = start !== undefined && isAmong(children, start) ? start : oldest;
  for (; cells.length < Math.min(count, children.size); cell = cell!.youngerSibling ?? oldest) cells.push(cell!);
  return cells;
}

/** Whether a cell that was one of `children` still is. */
function isAmong(children: Children, cell: Cell): boolean {
  return cell.olderSibling !== undefined || children.first(1)[0] === cell;
}
