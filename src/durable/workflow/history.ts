/**
 * The journal: a durable actor that records the history of a workflow. It tracks what the workflow waits for, and never
 * runs its code.
 * @module
 */

import { Rejection } from "../../errors.ts";
import type { AnyMessage, Message } from "../../message.ts";
import { DurableActor, type DurableContext, persistImmutable } from "../actor/durable_actor.ts";
import type { TurnContext } from "../actor/turn_context.ts";
import { INBOX_MAX, PAGE_LENGTH } from "../limits.ts";
import type { AnsweredId } from "../store/turn.ts";
import { addOpen, isOpen, type Open, removeOpen, withWaits } from "./open.ts";
import type { Refusal } from "./refusal.ts";

/** An operation that the workflow code requests. */
export type Command =
  /** `id` is a UUID: the idempotency key of each try. */
  | { readonly kind: "step"; readonly name: string; readonly id: string }
  | { readonly kind: "sleep"; readonly name: string; readonly ms: number }
  | { readonly kind: "receive"; readonly name: string; readonly type: string; readonly ms?: number | undefined };

/** A result or a rejection. `value` is JSON text, and absent if the result is `undefined`. */
export interface Answer {
  readonly value?: string | undefined;
  readonly refusal?: Refusal | undefined;
}

/** The number of characters in an answer. */
export function lengthOf({ value = "", refusal }: Answer): number {
  return refusal === undefined ? value.length : refusal.text.length + (refusal.detail?.length ?? 0);
}

/** The outcome of a command. */
export interface Settlement extends Answer {
  readonly name: string;
}

/** An entry of the history: a command was issued, or has completed. */
export type Entry = { readonly asked: Command } | { readonly settled: Settlement };

/** The state of a workflow. Its methods are its events. Field and method names are stored: do not rename them. */
export class History {
  isStarted = false;
  input: string | undefined;
  /** The version of the code that the workflow started with. */
  version = 0;
  /** The trace context of the start. */
  trace: string | undefined;
  /** How many times the workflow has restarted with `again`. */
  round = 0;
  entries: Entry[] = [];
  /** How many entries the code has processed. All later entries are outcomes. */
  heard = 0;
  open: Open[] = [];
  /** Messages that the code has not taken yet. */
  inbox: AnyMessage[] = [];
  /** How the code ended: with a result, or with a rejection, which undoes the completed steps. */
  end: Answer | undefined;
  /** Steps that ran out of tries, and must be undone before the code gets their error. */
  givenUp: string[] = [];
  undone: string[] = [];
  isOver = false;
  // For `status`. These fields outlive the entries.
  done = 0;
  step: string | undefined;
  refusal: string | undefined;

  started(
    { input, version, trace }: { input?: string | undefined; version: number; trace?: string | undefined },
  ): void {
    this.isStarted = true;
    this.input = input;
    this.version = version;
    this.trace = trace;
  }
  /** The code has processed all earlier entries, and produced these. `now` is in ms since 1970. */
  advanced({ entries, end, now }: { entries: Entry[]; end?: Answer | undefined; now: number }): void {
    addEntries(this, entries, now);
    this.heard = this.entries.length;
    this.end = end;
    endWhereDone(this);
  }
  /** Records outcomes that the code has not processed. */
  settled({ outcomes }: { outcomes: Settlement[] }): void {
    addEntries(this, outcomes.map((settled) => ({ settled })), 0);
    endWhereDone(this);
  }
  arrived({ message }: { message: AnyMessage }): void {
    this.inbox.push(message);
  }
  /** Messages from the inbox complete pending `receive` calls. */
  taken({ places }: { places: { name: string; at: number }[] }): void {
    addEntries(this, places.map(({ name, at }) => ({ settled: { name, value: JSON.stringify(this.inbox[at]) } })), 0);
    const gone = new Set(places.map(({ at }) => at));
    this.inbox = this.inbox.filter((_, at) => !gone.has(at));
  }
  gaveUp({ name }: { name: string }): void {
    this.givenUp.push(name);
  }
  cancelled({ reason }: { reason: string }): void {
    this.end = { refusal: { text: reason } };
  }
  wasUndone({ name }: { name: string }): void {
    this.undone.push(name);
  }
  /** All steps were undone. */
  finished(): void {
    this.isOver = true;
    this.inbox = [];
  }
  forgotten(): void {
    this.entries = [];
    this.heard = 0;
  }
  /** Restarts with a new input and an empty history. */
  repeated({ input, version }: { input?: string | undefined; version: number }): void {
    const { round, inbox, trace } = this;
    Object.assign(this, new History(), { isStarted: true, input, version, trace, round: round + 1, inbox });
  }
}

function addEntries(history: History, entries: readonly Entry[], now: number): void {
  const givenUp = history.givenUp.length === 0 ? undefined : new Set(history.givenUp);
  for (const entry of entries) {
    history.entries.push(entry);
    if ("asked" in entry) {
      const { kind, name } = entry.asked;
      const { type, ms } = entry.asked as Partial<Extract<Command, { kind: "receive" }>>;
      addOpen(history.open, { name, kind, type, dueAt: ms === undefined ? undefined : Math.ceil(now + ms) });
      if (kind === "step") history.step = name;
      continue;
    }
    const { name, refusal } = entry.settled;
    givenUp?.delete(name);
    const open = removeOpen(history.open, name);
    if (refusal !== undefined) history.refusal = refusal.text;
    else if (open?.kind === "step") history.done++;
  }
  if (givenUp !== undefined) history.givenUp = [...givenUp];
}

/** Ends the workflow if its code has returned and no step is pending. After a rejection its `Run` ends it. */
function endWhereDone(history: History): void {
  const { end, open } = history;
  if (end === undefined || end.refusal !== undefined || open.some(({ kind }) => kind === "step")) return;
  history.isOver = true;
  history.inbox = [];
}

/** The current status of a workflow. */
export interface Summary {
  readonly isStarted: boolean;
  readonly isOver: boolean;
  readonly end?: Answer | undefined;
  /** How many steps are done. */
  readonly done: number;
  /** The last step that has begun. */
  readonly step?: string | undefined;
  /** The latest pending `sleep` or `receive`. */
  readonly waits?: string | undefined;
  /** The text of the last refusal. */
  readonly refusal?: string | undefined;
}

/** The data that a `Run` needs to start a replay. */
export interface Beginning {
  readonly version: number;
  readonly input?: string | undefined;
  readonly trace?: string | undefined;
  /** See {@linkcode History.heard}. */
  readonly heard: number;
  readonly givenUp: readonly string[];
  readonly undone: readonly string[];
}

/** A page of the history. */
export interface Progress {
  readonly summary: Summary;
  readonly round: number;
  readonly entries: readonly Entry[];
  readonly isLast: boolean;
  /** Only on the first page. */
  readonly beginning?: Beginning | undefined;
  /** The names of `sleep` and `receive` commands past their deadline. Their outcome is stored with the next advance. */
  readonly expired: readonly string[];
  /** Whether the journal accepted the request. */
  readonly isTaken: boolean;
}

/** Starts the workflow. The reply is `false` if it was already started. */
export interface Start extends Message<boolean> {
  readonly type: "start";
  readonly input?: string | undefined;
  /** The caller's trace context, if this message is delivered outside of that trace. */
  readonly trace?: string | undefined;
}
/** Asks for the summary. */
export interface Look extends Message<Summary> {
  readonly type: "look";
}
/** Reads the entries of a round from index `after`. */
export interface Read extends Message<Progress> {
  readonly type: "read";
  readonly round: number;
  readonly after: number;
}
/** The history on which a request of the code is based. */
interface Basis {
  readonly round: number;
  readonly after: number;
  /** The page that the code was replayed from, if its start or its latest messages were not yet stored then. */
  readonly unconfirmed: Progress | undefined;
}
/** Appends entries after the code has processed the first `after`. Has no effect if the history has changed since. */
export interface Advance extends Message<Progress>, Basis {
  readonly type: "advance";
  readonly entries: readonly Entry[];
  readonly end?: Answer | undefined;
  /** Idempotency records of the completed steps, which can now be deleted. */
  readonly spent: readonly AnsweredId[];
}
/** Records outcomes without the code processing them, because it has ended or is held. */
export interface Settle extends Message {
  readonly type: "settle";
  readonly round: number;
  readonly outcomes: readonly Settlement[];
  readonly spent: readonly AnsweredId[];
}
/** The code called `again`. */
export interface Repeat extends Message<Progress>, Basis {
  readonly type: "repeat";
  readonly input?: string | undefined;
}
/** A step ran out of tries. It is undone before the code gets the error. */
export interface GiveUp extends Message {
  readonly type: "giveUp";
  readonly name: string;
}
/** A step was undone. */
export interface Undo extends Message {
  readonly type: "undo";
  readonly name: string;
  readonly spent: readonly AnsweredId[];
}
/** All steps were undone. */
export interface Finish extends Message {
  readonly type: "finish";
}
/** A message for the workflow's inbox. */
export interface Deliver extends Message {
  readonly type: "deliver";
  readonly message: AnyMessage;
}
/** A `sleep` has ended, or a `receive` has timed out. */
export interface Wake extends Message {
  readonly type: "wake";
}
/** A process begins to run workflows of this kind. */
export interface Resume extends Message {
  readonly type: "resume";
}
/** Cancels the workflow. */
export interface Cancel extends Message {
  readonly type: "cancel";
  readonly reason: string;
}
/** The retention period of the history has ended. */
export interface Forget extends Message {
  readonly type: "forget";
}
/** Everything that a journal is sent. */
export type JournalMessage =
  | Start
  | Look
  | Read
  | Advance
  | Settle
  | Repeat
  | GiveUp
  | Undo
  | Finish
  | Deliver
  | Wake
  | Resume
  | Cancel
  | Forget;

/** The approximate length of an entry without its value. */
export const ENTRY_LENGTH = 100;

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

/** See the module. */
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

  start({ input, trace: starter }: Start, ctx: DurableContext<JournalMessage>): boolean {
    if (this.#history.isStarted) return false;
    const { version } = this.#host;
    const trace = this.#host.began(ctx.key, starter);
    this.#change(ctx, () => this.persist({ type: "started", version, input, trace }));
    this.#happened(ctx);
    return true;
  }

  look(): Summary {
    const { isStarted, isOver, end, done, step, open, refusal } = this.#history;
    const waits = withWaits(open).findLast(({ kind }) => kind !== "step")?.name.slice(1);
    return { isStarted, isOver, end, done, step, waits, refusal };
  }

  deliver({ message }: Deliver, ctx: DurableContext<JournalMessage>): void {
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

  cancel({ reason }: Cancel, ctx: DurableContext<JournalMessage>): void {
    const { isStarted, end } = this.#history;
    if (!isStarted || end !== undefined) return;
    this.#change(ctx, () => this.persist({ type: "cancelled", reason }));
    this.#happened(ctx);
  }

  // -------------------------------------------------------------------------------------------------- its timers

  wake(_: Wake, ctx: DurableContext<JournalMessage>): void {
    if (wakeAt(this.#history) > ctx.now) return;
    // The expiry is stored together with the code's reaction, which saves a turn.
    (ctx as TurnContext).leaveTimer();
    this.#happened(ctx);
  }

  resume(_: Resume, ctx: DurableContext<JournalMessage>): void {
    this.#happened(ctx);
  }

  forget(_: Forget, ctx: DurableContext<JournalMessage>): void {
    this.persist({ type: "forgotten" });
    (ctx as TurnContext).compact();
  }

  // ----------------------------------------------------------------------------------- what its runner tells of it

  read({ round, after }: Read, ctx: DurableContext<JournalMessage>): Progress {
    return this.#progress(ctx, round === this.#history.round ? after : 0, true);
  }

  advance(request: Advance, ctx: DurableContext<JournalMessage>): Progress {
    const { after, entries, end, spent } = request;
    if (!this.#isUpToDate(request)) return this.#progress(ctx, after, false);
    const expired = this.#history.inbox.length === 0 ? [] : this.#expired(ctx);
    this.#change(ctx, () => {
      persistImmutable(this, "advanced", { entries, end, now: ctx.now });
      this.#giveMessages(expired);
    }, spent);
    return this.#progress(ctx, after + entries.length, true);
  }

  settle({ round, outcomes, spent }: Settle, ctx: DurableContext<JournalMessage>): void {
    const fresh = outcomes.filter(({ name }) => isOpen(this.#history.open, name));
    if (round !== this.#history.round || fresh.length === 0) return;
    this.#change(ctx, () => this.persist({ type: "settled", outcomes: fresh }), spent);
  }

  repeat(request: Repeat, ctx: DurableContext<JournalMessage>): Progress {
    const { after, input } = request;
    if (!this.#isUpToDate(request)) return this.#progress(ctx, after, false);
    this.#change(ctx, () => this.persist({ type: "repeated", version: this.#host.version, input }));
    return this.#progress(ctx, 0, true);
  }

  giveUp({ name }: GiveUp): void {
    if (!this.#history.givenUp.includes(name)) this.persist({ type: "gaveUp", name });
  }

  undo({ name, spent }: Undo, ctx: DurableContext<JournalMessage>): void {
    // Steps are undone one at a time, so only the latest can be reported twice.
    if (this.#history.undone.at(-1) === name) return;
    this.#change(ctx, () => this.persist({ type: "wasUndone", name }), spent);
  }

  finish(_: Finish, ctx: DurableContext<JournalMessage>): void {
    if (!this.#history.isOver) this.#change(ctx, () => this.persist({ type: "finished" }));
  }

  #happened(ctx: DurableContext<JournalMessage>): void {
    this.#host.happened(ctx.key, this.#history, () => this.#progress(ctx, 0, true));
  }

  get #history(): History {
    return this.state as unknown as History;
  }

  /** The page of the history that starts at index `after`. */
  #progress(ctx: DurableContext<JournalMessage>, after: number, isTaken: boolean): Progress {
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
  #expired({ now }: DurableContext<JournalMessage>): string[] {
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
  #change(ctx: DurableContext<JournalMessage>, change: () => void, spent: readonly AnsweredId[] = []): void {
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
      else (ctx as TurnContext).runAtStart({ type: "resume" });
    }
    if (!isOver && this.#history.isOver) ctx.runLater(HISTORY_KEPT_MS, { type: "forget" });
    if (spent.length > 0) (ctx as TurnContext).forgetAnswers(spent);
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
  return end !== undefined || heard < entries.length || open.length === 0 || open.some(({ kind }) => kind === "step");
}
