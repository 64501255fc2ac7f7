/**
 * The durable actor that owns the history of a workflow.
 * @module
 */

import { Rejection } from "../../errors.ts";
import { DurableActor, persistImmutable } from "../actor/durable_actor.ts";
import type { TurnContext } from "../actor/turn_context.ts";
import { INBOX_MAX, PAGE_LENGTH } from "../limits.ts";
import type { AnsweredId } from "../store/turn.ts";
import { COMMANDS, ENTRY_LENGTH, lengthOf } from "./commands.ts";
import { History, type Summary } from "./history.ts";
import { isOpen, withWaits } from "./open.ts";
import type {
  Advance,
  Basis,
  Cancel,
  Deliver,
  Finish,
  Forget,
  GiveUp,
  JournalMessage,
  Progress,
  Read,
  Repeat,
  Resume,
  Settle,
  Start,
  Undo,
  Wake,
} from "./requests.ts";

/** Ms for which the history of a workflow that has ended is kept; its key and its result stay. */
const HISTORY_KEPT_MS = 30 * 86_400_000;

/** The journal's interface to the process that runs the workflow. */
export interface JournalHost {
  /** The version of the current code. */
  readonly version: number;
  /**
   * Reports a change that did not come from the workflow's `Run`. `firstPage` returns the first page of the history,
   * whose latest entries may still be lost until the journal has answered its next message.
   */
  happened(key: string, history: History, firstPage: () => Progress): void;
  /** Reports a start. Returns the trace context to store, if tracing is enabled. */
  began(key: string, starter: string | undefined): string | undefined;
}

/** Records the history of one workflow, and completes its waits. It never runs the code. */
export class Journal extends DurableActor<JournalMessage, History> {
  /** The class name shown by the observer. */
  static override readonly name: string = "Workflow";
  readonly #host: JournalHost;

  /** Creates the journal of a workflow that nobody has started. */
  constructor(host: JournalHost) {
    // The types of the contents were checked by `workflow()`.
    super(new History() as never);
    this.#host = host;
  }

  // ------------------------------------------------------------------------------------------ what others ask for

  start({ input, trace: starter }: Start, ctx: TurnContext): boolean {
    if (this.#history.isStarted) return false;
    const { version } = this.#host;
    const trace = this.#host.began(ctx.key, starter);
    this.#change(ctx, () => this.persist({ type: "started", version, input, trace }));
    this.#happened(ctx);
    return true;
  }

  look(): Summary {
    const { isStarted, isOver, end, done, step, open, refusal } = this.#history;
    const waits = withWaits(open).findLast(({ kind }) => !COMMANDS[kind].runsHere)?.name.slice(1);
    return { isStarted, isOver, end, done, step, waits, refusal };
  }

  deliver({ message }: Deliver, ctx: TurnContext): void {
    const { isStarted, isOver, end, inbox } = this.#history;
    if (!isStarted) throw new Rejection("The workflow has not begun");
    if (isOver || end !== undefined) throw new Rejection("The workflow has ended");
    if (inbox.length === INBOX_MAX) throw new Rejection(`${INBOX_MAX} messages wait for the workflow to take them`);
    const expired = this.#expired(ctx);
    this.#change(ctx, () => {
      this.persist({ type: "arrived", message });
      if (this.#giveMessages(expired)) this.#happened(ctx);
    });
  }

  cancel({ reason }: Cancel, ctx: TurnContext): void {
    const { isStarted, end } = this.#history;
    if (!isStarted || end !== undefined) return;
    this.#change(ctx, () => this.persist({ type: "cancelled", reason }));
    this.#happened(ctx);
  }

  // -------------------------------------------------------------------------------------------------- its timers

  wake(_: Wake, ctx: TurnContext): void {
    if (wakeAt(this.#history) > ctx.now) return;
    // The expiry is stored together with the code's reaction, which saves a turn.
    ctx.leaveTimer();
    this.#happened(ctx);
  }

  resume(_: Resume, ctx: TurnContext): void {
    this.#happened(ctx);
  }

  forget(_: Forget, ctx: TurnContext): void {
    this.persist({ type: "forgotten" });
    ctx.compact();
  }

  // ----------------------------------------------------------------------------------- what its runner tells of it

  read({ round, after }: Read, ctx: TurnContext): Progress {
    return this.#progress(ctx, round === this.#history.round ? after : 0, true);
  }

  advance(request: Advance, ctx: TurnContext): Progress {
    const { after, entries, end, spent } = request;
    if (!this.#isUpToDate(request)) return this.#progress(ctx, after, false);
    const expired = this.#history.inbox.length === 0 ? [] : this.#expired(ctx);
    this.#change(ctx, () => {
      persistImmutable(this, "advanced", { entries, end, now: ctx.now });
      this.#giveMessages(expired);
    }, spent);
    return this.#progress(ctx, after + entries.length, true);
  }

  settle({ round, outcomes, spent }: Settle, ctx: TurnContext): void {
    const fresh = outcomes.filter(({ name }) => isOpen(this.#history.open, name));
    if (round !== this.#history.round || fresh.length === 0) return;
    this.#change(ctx, () => this.persist({ type: "settled", outcomes: fresh }), spent);
  }

  repeat(request: Repeat, ctx: TurnContext): Progress {
    const { after, input } = request;
    if (!this.#isUpToDate(request)) return this.#progress(ctx, after, false);
    this.#change(ctx, () => this.persist({ type: "repeated", version: this.#host.version, input }));
    return this.#progress(ctx, 0, true);
  }

  giveUp({ name }: GiveUp): void {
    if (!this.#history.givenUp.includes(name)) this.persist({ type: "gaveUp", name });
  }

  undo({ name, spent }: Undo, ctx: TurnContext): void {
    // Steps are undone one at a time, so only the latest can be reported twice.
    if (this.#history.undone.at(-1) === name) return;
    this.#change(ctx, () => this.persist({ type: "wasUndone", name }), spent);
  }

  finish(_: Finish, ctx: TurnContext): void {
    if (!this.#history.isOver) this.#change(ctx, () => this.persist({ type: "finished" }));
  }

  #happened(ctx: TurnContext): void {
    this.#host.happened(ctx.key, this.#history, () => this.#progress(ctx, 0, true));
  }

  get #history(): History {
    return this.state as unknown as History;
  }

  /** The page of the history that starts at index `after`. */
  #progress(ctx: TurnContext, after: number, isTaken: boolean): Progress {
    const { round, entries, version, input, trace, heard, givenUp, undone } = this.#history;
    let to = after;
    for (let length = 0; to < entries.length && length < PAGE_LENGTH; to++) {
      const entry = entries[to]!;
      length += ENTRY_LENGTH + ("settled" in entry ? lengthOf(entry.settled) : 0);
    }
    return {
      summary: this.look(),
      round,
      isTaken,
      expired: this.#expired(ctx),
      isLast: to === entries.length,
      entries: entries.slice(after, to),
      beginning: after === 0 ? { version, heard, givenUp: [...givenUp], undone: [...undone], input, trace } : undefined,
    };
  }

  /** Whether the code has seen the whole history, and so may append to it. */
  #isUpToDate({ round, after, unconfirmed }: Basis): boolean {
    const { isStarted, round: current, input, entries, heard, end } = this.#history;
    if (!isStarted || current !== round || entries.length !== after || end !== undefined) return false;
    if (unconfirmed === undefined) return true;
    // The store may have refused a start or a message, and then accepted another in the same position.
    return unconfirmed.beginning!.input === input && entries.slice(heard).every((entry, at) => {
      const seen = unconfirmed.entries[heard + at];
      return entry === seen || JSON.stringify(entry) === JSON.stringify(seen);
    });
  }

  /** The names of pending commands past their deadline. */
  #expired({ now }: TurnContext): string[] {
    const { open, end, isOver } = this.#history;
    const expired: string[] = [];
    if (end !== undefined || isOver) return expired;
    for (const { name, dueAt = Infinity } of withWaits(open)) if (dueAt <= now) expired.push(name);
    return expired;
  }

  /** Matches inbox messages to pending `receive` calls in order, skipping expired ones. Returns whether any matched. */
  #giveMessages(expired: readonly string[]): boolean {
    const { open, inbox } = this.#history;
    if (inbox.length === 0) return false;
    const taken = new Set<number>();
    const places: { name: string; at: number }[] = [];
    for (const { name, kind, type } of withWaits(open)) {
      if (kind !== "receive" || expired.includes(name)) continue;
      const at = inbox.findIndex((message, at) => message.type === type && !taken.has(at));
      if (at < 0) continue;
      taken.add(at);
      places.push({ name, at });
    }
    if (places.length > 0) this.persist({ type: "taken", places });
    return places.length > 0;
  }

  /** Changes the history, and sets the timers that it then needs. */
  #change(ctx: TurnContext, change: () => void, spent: readonly AnsweredId[] = []): void {
    const { isOver } = this.#history;
    const wokenAt = wakeAt(this.#history);
    const neededResume = needsResume(this.#history);
    change();
    const dueAt = wakeAt(this.#history);
    if (dueAt !== wokenAt) {
      if (dueAt === Infinity) ctx.cancelLater("wake");
      else ctx.runLater(Math.max(0, dueAt - ctx.now), { type: "wake" });
    }
    if (needsResume(this.#history) !== neededResume) {
      if (neededResume) ctx.cancelLater("resume");
      else ctx.runAtStart({ type: "resume" });
    }
    if (!isOver && this.#history.isOver) ctx.runLater(HISTORY_KEPT_MS, { type: "forget" });
    if (spent.length > 0) ctx.forgetAnswers(spent);
  }
}

/** The earliest deadline of the pending commands, in ms since 1970. */
function wakeAt({ open, end, isOver }: History): number {
  let at = Infinity;
  if (end !== undefined || isOver) return at;
  for (const { dueAt = Infinity } of withWaits(open)) at = Math.min(at, dueAt);
  return at;
}

/** Whether the workflow has work other than waiting, so that the next process must resume it after a crash. */
function needsResume({ isStarted, isOver, end, heard, entries, open }: History): boolean {
  if (!isStarted || isOver) return false;
  // With no pending command the code is stuck, and the next deployment may fix it.
  return end !== undefined || heard < entries.length || open.length === 0 ||
    open.some(({ kind }) => COMMANDS[kind].runsHere);
}
