/**
 * Compares a dispatcher's memory with the `job` table, because a report is lost if its node dies after a commit.
 * @module
 */

import type { ClockTimer } from "../../base/clock.ts";
import type { Shard } from "../../durable/shard/shard.ts";
import type { JobHead } from "../../store/jobs.ts";
import type { JobBoard } from "./job_board.ts";
import { FIRST_HEAD, type Lane } from "./lane.ts";
import { QUEUE_AUDIT, QUEUE_PAGE } from "./limits.ts";
import type { DispatcherTerm } from "./term.ts";

type Page = readonly [state: Lane["state"], after: JobHead];

const FIRST_PAGES: readonly Page[] = [["waiting", FIRST_HEAD], ["ready", FIRST_HEAD]];

/** Reads the groups of one queue in rounds, a page at a time, and has them loaded again. */
export class Audit {
  /** Whether the dispatcher should call `readPage`. */
  isDue = false;
  readonly #board: JobBoard;
  readonly #term: DispatcherTerm;
  readonly #wake: () => void;
  /** The pages that the current round reads next. */
  #pages: Page[] = [];
  /** How many rounds must end before all that a lost report may have hidden has been read. */
  #owedRounds = 0;
  #timer: ClockTimer | undefined;

  /** `wake` is called when a page has become due. */
  constructor(board: JobBoard, term: DispatcherTerm, wake: () => void) {
    this.#board = board;
    this.#term = term;
    this.#wake = wake;
  }

  /** Makes the audit go on by itself until it has read all groups from now on. */
  oweRound(): void {
    this.#owedRounds = this.#pages.length > 0 ? 2 : 1;
  }

  async readPage(): Promise<void> {
    const { shard: { store, clock }, kind } = this.#term;
    const pages = this.#pages.length > 0 ? this.#pages : FIRST_PAGES;
    const next: Page[] = [];
    for (const [state, after] of pages) {
      const heads = await store.jobHeads(kind, state, after, QUEUE_PAGE);
      for (const { priority, group } of heads) {
        if (!this.#board.laneOf(state, priority).willSweep(priority)) this.#board.doubt(group!);
      }
      if (heads.length === QUEUE_PAGE) next.push([state, heads.at(-1)!]);
    }
    this.#pages = next;
    this.isDue = false;
    if (next.length === 0) this.#owedRounds = Math.max(0, this.#owedRounds - 1);
    this.close();
    if (this.#owedRounds === 0 || this.#term.isOver) return;
    this.#timer = clock.schedule(QUEUE_AUDIT.pageMs, () => {
      this.isDue = true;
      this.#wake();
    });
  }

  close(): void {
    this.#timer?.cancel();
  }
}

/** A queue that is audited regularly. */
export interface AuditedQueue {
  readonly kind: string;
  readonly shard: Shard;
  beginAudit(): void;
}

/** Begins the regular audits of all queues of a process. One read finds the idle ones, which need none. */
export class AuditSchedule {
  readonly #queues: Set<AuditedQueue> = new Set();
  #timer: ClockTimer | undefined;
  #isReading = false;

  add(queue: AuditedQueue): void {
    this.#queues.add(queue);
    this.#timer ??= queue.shard.clock.schedule(QUEUE_AUDIT.everyMs, () => this.#check());
  }

  delete(queue: AuditedQueue): void {
    this.#queues.delete(queue);
    if (this.#queues.size === 0) this.#timer = void this.#timer?.cancel();
  }

  async #check(): Promise<void> {
    const queues = [...this.#queues];
    const { shard } = queues[0]!;
    this.#timer = shard.clock.schedule(QUEUE_AUDIT.everyMs, () => this.#check());
    if (this.#isReading) return;
    this.#isReading = true;
    try {
      const kinds = queues.map(({ kind }) => kind);
      const busy = new Set(await shard.store.kindsWithJobs(kinds, ["new", "waiting", "ready", "working"]));
      for (const queue of queues) if (busy.has(queue.kind)) queue.beginAudit();
    } catch (error) {
      shard.jobsUnread(error);
    }
    this.#isReading = false;
  }
}
