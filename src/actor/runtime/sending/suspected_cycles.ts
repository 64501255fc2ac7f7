/**
 * Finds cycles of tells on a platform without async contexts, such as a browser, where most senders are unknown.
 *
 * The tell that closes a cycle begins to wait while its receiver's handler is already running, and that handler then
 * never ends. So such a tell is a _suspect_, and is released if the handler runs for another second. The handler may
 * just be slow, so only a few further tells may follow, and twice as many after each second.
 * @module
 */

import { STANDSTILL_MS } from "../../../base/limits.ts";
import { Deadline } from "../../../base/waiting/deadlines.ts";
import type { Cell } from "../life/cell.ts";
import { Overflow } from "./overflow.ts";
import type { Waiter } from "./waiter.ts";

/** How many further tells may follow the suspects after the first second. */
const FIRST_PASS = 128;

const checks: WeakMap<Cell, SuspectCheck> = new WeakMap();

/** Notes a tell that has begun to wait. */
export function suspect(tell: Waiter): void {
  const { to } = tell;
  let check = checks.get(to);
  if (check === undefined || check.isDone) {
    // While the overflow is in use, each handler may close the cycle again, and a second for each would add up.
    check = new SuspectCheck(to, Overflow.of(to).used > 0 ? 0 : FIRST_PASS);
  }
  check.add(tell);
}

/** The suspects that wait for one turn of their receiver, and the time at which they are released. */
class SuspectCheck extends Deadline {
  readonly #cell: Cell;
  readonly #turn: number;
  readonly #passSize: number;
  readonly #suspects: Waiter[] = [];

  /** Without a pass, the check does not wait. */
  constructor(cell: Cell, passSize: number) {
    super(passSize === 0 ? 0 : STANDSTILL_MS);
    this.#cell = cell;
    this.#turn = cell.mailbox.taken;
    this.#passSize = passSize;
    checks.set(cell, this);
  }

  override get isDone(): boolean {
    return this.#cell.mailbox.taken !== this.#turn;
  }

  add(tell: Waiter): void {
    if (this.#suspects.push(tell) === 1) this.#cell.runtime.deadlines.add(this);
  }

  override expire(): void {
    const cell = this.#cell;
    const next = new SuspectCheck(cell, 2 * this.#passSize || FIRST_PASS);
    if (!cell.isBusy) return;
    const overflow = Overflow.of(cell);
    overflow.release(this.#suspects, { lastTurn: this.#turn, left: this.#passSize });
    const unreleased = this.#suspects.filter(({ isDone }) => !isDone);
    if (unreleased.length > 0) overflow.refuseIfStuck(unreleased, [cell]);
    for (const tell of unreleased) if (!tell.isDone) next.add(tell);
  }
}
