/**
 * Restarting siblings together, as OTP's one-for-all and rest-for-one do.
 * @module
 */

import type { Clock } from "../../../base/clock.ts";
import type { ChildrenPolicy } from "../../supervision.ts";
import { isCancelling, waitForCancellations } from "./cancellation.ts";
import type { Cell } from "./cell.ts";
import type { Children } from "./children.ts";
import { Delay } from "../../../base/waiting/delay.ts";
import { noteBackoff } from "./long_backoff.ts";
import { claimPortWait, waitForRelease } from "./port_release.ts";

/** One failure that restarts a group. */
interface Request {
  readonly failed: Cell;
  readonly backoffMs: number;
}

/**
 * Restarts the siblings of one parent together, one failure at a time. The failed actor ends first, and then the others
 * in reverse order of spawning. After the backoff, they start again one at a time, in order of spawning.
 */
export class RestartGroup {
  /** The member whose end or start the others wait for, as the array that `blockersOf` gives to all of them. */
  awaited: readonly Cell[] | undefined;
  readonly #policy: ChildrenPolicy;
  readonly #children: Children;
  readonly #clock: Clock;
  #requests: Request[] = [];
  #isRunning = false;
  #isCancelled = false;
  #interrupt: (() => void) | undefined;

  /** Creates the group of a parent's children. */
  constructor(policy: ChildrenPolicy, children: Children, clock: Clock) {
    this.#policy = policy;
    this.#children = children;
    this.#clock = clock;
  }

  /** Restarts the group of `failed`, which has been suspended. */
  restart(failed: Cell, backoffMs: number): void {
    if (this.#isCancelled) return;
    this.#requests.push({ failed, backoffMs });
    if (!this.#isRunning) this.#runAll();
  }

  /** Cancels all current and future restarts, because the parent is ending its children. */
  cancel(): void {
    this.#isCancelled = true;
    this.#requests = [];
    this.#interrupt?.();
  }

  async #runAll(): Promise<void> {
    this.#isRunning = true;
    for (let next = this.#requests.shift(); next !== undefined; next = this.#requests.shift()) await this.#run(next);
    this.#isRunning = false;
    this.awaited = undefined;
  }

  async #run({ failed, backoffMs }: Request): Promise<void> {
    const members = this.#membersWith(failed);
    for (const member of [failed, ...members.toReversed()]) {
      // The parent ends its children itself, and may let them drain.
      if (this.#isCancelled) return;
      this.awaited = [member];
      await member.suspend();
    }
    // This restart also covers the members that have failed in the meantime.
    this.#requests = this.#requests.filter((request) => !members.includes(request.failed));
    if (backoffMs > 0 && !this.#isCancelled) {
      for (const member of members) noteBackoff(member, backoffMs);
      const backoff = new Delay(this.#clock, backoffMs);
      this.#interrupt = backoff.end;
      await backoff.over;
    } else if (!this.#isCancelled) {
      if (claimPortWait(members)) await holdUntil(members, waitForRelease(this.#clock));
      else if (members.some(isCancelling)) await holdUntil(members, waitForCancellations(members));
    }
    for (const member of members) {
      if (this.#isCancelled) return;
      this.awaited = [member];
      const hasStarted = await member.loop.revive();
      // The member failed on start and requested its own restart, which covers the members still suspended.
      if (!hasStarted && this.#requests.some((request) => request.failed === member)) return;
      if (member.loop.stop?.escalatesAtLimit && await endsItsParent(member)) return;
    }
  }

  #membersWith(failed: Cell): Cell[] {
    const all = this.#children.list();
    const index = all.indexOf(failed);
    // The failed actor may have been stopped meanwhile.
    if (index < 0) return [];
    return this.#policy === "rest-for-one" ? all.slice(index) : all;
  }
}

/**
 * Whether a member's escalation stops or restarts its parent now, so that the younger members must not start without
 * that member. They do start if the parent is busy, because its handler may be waiting for one of them.
 */
async function endsItsParent({ closed, parent, runtime }: Cell): Promise<boolean> {
  await closed;
  // The parent applies its strategy in its own turn.
  await runtime.scheduler.pause();
  return parent!.loop.incarnation?.isAborted === true && !parent!.isBusy;
}

/** Makes each member wait for `released`, even if a drain ends its suspension first. Returns `released`. */
function holdUntil(members: readonly Cell[], released: Promise<void>): Promise<void> {
  for (const member of members) {
    const suspension = member.loop.control?.suspension;
    if (suspension !== undefined) suspension.released = released;
  }
  return released;
}
