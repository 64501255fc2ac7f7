/**
 * A dispatcher's side of the rates, whose windows the queue's actor stores.
 * @module
 */

import type { ClockTimer } from "../../base/clock.ts";
import type { Choice, JobBoard } from "./job_board.ts";
import { QUEUE_PAGE } from "./limits.ts";
import type { Limits } from "./options.ts";
import { askOwnQueue, type DispatcherTerm } from "./term.ts";

/** Has the chosen jobs of one queue counted, and knows when the queue's rate allows the next. */
export class RateBooker {
  /** How many jobs to choose for one booking. It follows the number that the last one allowed. */
  size = 1;
  readonly #board: JobBoard;
  readonly #term: DispatcherTerm;
  #allowedAt = -Infinity;
  #timer: ClockTimer | undefined;

  constructor(board: JobBoard, term: DispatcherTerm) {
    this.#board = board;
    this.#term = term;
  }

  /** Whether the queue's rate may allow a further count. */
  get hasRoom(): boolean {
    return this.#allowedAt <= this.#term.shard.now();
  }

  /** Calls `grant` for each job that the rates allow, with the time of its count. Undoes the other choices. */
  async book(choices: readonly Choice[], grant: (choice: Choice, countedAt: number) => void): Promise<void> {
    const { shard, kind } = this.#term;
    let refused = choices;
    try {
      const groups = choices.map(({ job }) => job.group);
      const { verdicts, at, allowedAt } = await askOwnQueue(shard, kind, { type: "book", groups });
      refused = choices.filter((_, index) => verdicts[index] !== "booked");
      this.#allowedAt = allowedAt;
      this.size = Math.min(Math.max(1, 2 * verdicts.filter((one) => one !== "queue").length), QUEUE_PAGE);
      for (const [index, choice] of choices.entries()) {
        if (verdicts[index] === "booked") grant(choice, at);
        if (verdicts[index] !== "group") continue;
        const { group } = choice.holder;
        group.isThrottled = true;
        this.#usedUp(group.rule?.groupRate ?? this.#board.slots.limits.groupRate, at);
      }
      if (allowedAt > at) this.#usedUp(this.#board.slots.limits.rate, at);
    } finally {
      for (const choice of refused.toReversed()) choice.undo();
    }
  }

  /** Calls `wake` when the rate has room, in place of any earlier such call. */
  awaitRoom(wake: () => void): void {
    const { clock, now } = this.#term.shard;
    this.#timer?.cancel();
    this.#timer = clock.schedule(Math.max(0, this.#allowedAt - now()), wake);
  }

  /** Forgets the time of the next count, because the rate has changed or the term has ended. */
  reset(): void {
    this.#allowedAt = -Infinity;
    this.#timer?.cancel();
  }

  /** A rate that is used up stays scarce through its next period. */
  #usedUp(rate: Limits["groupRate"], at: number): void {
    this.#board.scarceUntil = Math.max(this.#board.scarceUntil, at + 2 * (rate?.per ?? 0));
  }
}
