/**
 * What has happened to a workflow, as a durable actor. It decides what a workflow waits for, and never runs its code.
 * @module
 */

import { Rejection } from "../../errors.ts";
import type { AnyMessage, Message } from "../../message.ts";
import { DurableActor, type DurableContext } from "../durable_actor.ts";
import { INBOX_MAX, PAGE_LENGTH } from "../limits.ts";
import type { AnsweredId } from "../turn.ts";
import type { TurnContext } from "../turn_context.ts";
import type { Refusal } from "./refusal.ts";

/** What the code asks for. */
export type Wish =
  /** `id` is a UUID: the idempotency key of each try. */
  | { readonly kind: "step"; readonly name: string; readonly id: string }
  | { readonly kind: "sleep"; readonly name: string; readonly ms: number }
  | { readonly kind: "receive"; readonly name: string; readonly type: string; readonly ms?: number | undefined };

/** What came of something: `value` is JSON, so that what has none stays without. */
export interface Answer {
  readonly value?: string | undefined;
  readonly refusal?: Refusal | undefined;
}

/** How a wish has ended. */
export interface Settlement extends Answer {
  readonly name: string;
}

/** One thing that has happened, in the order in which it did: the code asked for something, or that has ended. */
export type Entry = { readonly asked: Wish } | { readonly settled: Settlement };

/** What was asked for and has not ended. `dueAt` says when its time is over, in ms since 1970. */
interface Open {
  readonly name: string;
  readonly kind: Wish["kind"];
  readonly type?: string | undefined;
  readonly dueAt?: number | undefined;
}

/** The state of a workflow. Its methods are the events that are stored. */
export class History {
  isStarted = false;
  input: string | undefined;
  /** The version of the code that it has begun with. */
  version = 0;
  /** Tells whoever makes traces where it was begun. */
  trace: string | undefined;
  /** How often it has begun anew. */
  round = 0;
  entries: Entry[] = [];
  /** So many entries the code has heard of, and gone on with. After them there are only outcomes. */
  heard = 0;
  open: Open[] = [];
  /** Messages that the code has not taken yet. */
  inbox: AnyMessage[] = [];
  /** How the code has ended: with a result, or with a refusal that takes everything back. */
  end: Answer | undefined;
  /** Steps that were given up, and have to be undone before the code hears of it. */
  givenUp: string[] = [];
  undone: string[] = [];
  isOver = false;
  // What people ask for stays when the entries are forgotten.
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
  /** The code has heard of everything, and this is what came of it. `now` is when, in ms since 1970. */
  advanced({ entries, end, now }: { entries: Entry[]; end?: Answer | undefined; now: number }): void {
    addEntries(this, entries, now);
    this.heard = this.entries.length;
    this.end = end;
    endWhereDone(this);
  }
  /** Something has ended of which the code has not heard. */
  settled({ outcomes }: { outcomes: Settlement[] }): void {
    addEntries(this, outcomes.map((settled) => ({ settled })), 0);
    endWhereDone(this);
  }
  arrived({ message }: { message: AnyMessage }): void {
    this.inbox.push(message);
  }
  /** Somebody waited for these messages. */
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
  /** Everything was taken back. */
  finished(): void {
    this.isOver = true;
    this.inbox = [];
  }
  forgotten(): void {
    this.entries = [];
    this.heard = 0;
  }
  /** Begins anew with another input, in place of everything that was. */
  repeated({ input, version }: { input?: string | undefined; version: number }): void {
    const { round, inbox, trace } = this;
    Object.assign(this, new History(), { isStarted: true, input, version, trace, round: round + 1, inbox });
  }
}

function addEntries(history: History, entries: readonly Entry[], now: number): void {
  const settled = new Set<string>();
  for (const entry of entries) {
    history.entries.push(entry);
    if ("asked" in entry) {
      const { kind, name } = entry.asked;
      const { type, ms } = entry.asked as Partial<Extract<Wish, { kind: "receive" }>>;
      history.open.push({ name, kind, type, dueAt: ms === undefined ? undefined : Math.ceil(now + ms) });
      if (kind === "step") history.step = name;
      continue;
    }
    const { name, refusal } = entry.settled;
    settled.add(name);
    if (refusal !== undefined) history.refusal = refusal.text;
    else if (history.open.some((open) => open.kind === "step" && open.name === name)) history.done++;
  }
  if (settled.size === 0) return;
  history.open = history.open.filter(({ name }) => !settled.has(name));
  if (history.givenUp.length > 0) history.givenUp = history.givenUp.filter((name) => !settled.has(name));
}

/** It is over when its code has returned and no step is under way. What is to be undone, its runner ends. */
function endWhereDone(history: History): void {
  const { end, open } = history;
  if (end === undefined || end.refusal !== undefined || open.some(({ kind }) => kind === "step")) return;
  history.isOver = true;
  history.inbox = [];
}

/** What a workflow is at, in short. */
export interface Summary {
  readonly isStarted: boolean;
  readonly isOver: boolean;
  readonly end?: Answer | undefined;
  /** How many steps are done. */
  readonly done: number;
  /** The last step that has begun. */
  readonly step?: string | undefined;
  /** What it waits for besides steps. */
  readonly waits?: string | undefined;
  /** The text of the last refusal. */
  readonly refusal?: string | undefined;
}

/** What the runner of a workflow needs to know first. */
export interface Beginning {
  readonly version: number;
  readonly input?: string | undefined;
  readonly trace?: string | undefined;
  /** See {@linkcode History.heard}. */
  readonly heard: number;
  readonly givenUp: readonly string[];
  readonly undone: readonly string[];
}

/** What has happened after so many entries: a page of it. */
export interface Progress {
  readonly summary: Summary;
  readonly round: number;
  readonly entries: readonly Entry[];
  readonly isLast: boolean;
  /** Where all entries were asked for. */
  readonly beginning?: Beginning | undefined;
  /**
   * The names of sleeps whose time is over, and of `receive`s: the code hears of it, and the store with what follows.
   */
  readonly expired: readonly string[];
  /** Whether what was told was stored. */
  readonly isTaken: boolean;
}

/** Begins it; the first one counts. Answered with whether this is that one. */
export interface Start extends Message<boolean> {
  readonly type: "start";
  readonly input?: string | undefined;
  /** The trace in which that was asked for, where it is not the one in which this message comes. */
  readonly trace?: string | undefined;
}
/** What it is at. */
export interface Look extends Message<Summary> {
  readonly type: "look";
}
/** What has happened after so many entries of a round. */
export interface Read extends Message<Progress> {
  readonly type: "read";
  readonly round: number;
  readonly after: number;
}
/**
 * The code has heard of all entries up to `after`, and then of those here. Not taken, and without any effect, where
 * something has happened that it had not heard of.
 */
export interface Advance extends Message<Progress> {
  readonly type: "advance";
  readonly round: number;
  readonly after: number;
  readonly entries: readonly Entry[];
  readonly end?: Answer | undefined;
  /** Answers that durable actors have kept for steps that have ended now. */
  readonly spent: readonly AnsweredId[];
}
/** Steps have ended, and the code does not hear of it: it has ended, or cannot go on. */
export interface Settle extends Message {
  readonly type: "settle";
  readonly round: number;
  readonly outcomes: readonly Settlement[];
  readonly spent: readonly AnsweredId[];
}
/** The code begins anew. */
export interface Repeat extends Message<Progress> {
  readonly type: "repeat";
  readonly round: number;
  readonly after: number;
  readonly input?: string | undefined;
}
/** A step got no answer after all its tries, and is undone before the code hears of it. */
export interface GiveUp extends Message {
  readonly type: "giveUp";
  readonly name: string;
}
/** A step was taken back. */
export interface Undo extends Message {
  readonly type: "undo";
  readonly name: string;
  readonly spent: readonly AnsweredId[];
}
/** Everything was taken back. */
export interface Finish extends Message {
  readonly type: "finish";
}
/** Somebody sends the workflow a message. */
export interface Deliver extends Message {
  readonly type: "deliver";
  readonly message: AnyMessage;
}
/** A sleep is over, or the time of a `receive`. */
export interface Wake extends Message {
  readonly type: "wake";
}
/** A process begins to run workflows of this kind. */
export interface Resume extends Message {
  readonly type: "resume";
}
/** Somebody wants it undone. */
export interface Cancel extends Message {
  readonly type: "cancel";
  readonly reason: string;
}
/** Its history is of no interest any more. */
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

/** Characters of an entry besides what it gave, about. */
const ENTRY_LENGTH = 100;

/** Ms for which the history of a workflow that has ended is kept; its key and its result stay. */
const HISTORY_KEPT_MS = 30 * 86_400_000;

/** What the process that runs a journal knows of its workflow. */
export interface JournalHome {
  /** The version of today's code. */
  readonly version: number;
  /**
   * Something has happened to a workflow that its runner has not done itself; `look` gives the first page of its
   * history. The end of that is not stored yet: it may be lost, until the journal has answered the next message.
   */
  happened(key: string, look: () => Progress): void;
  /** A workflow begins: gives what traces need to know later, where somebody makes them. */
  began(key: string, starter: string | undefined): string | undefined;
}

/** See the module. */
export class Journal extends DurableActor<JournalMessage, History> {
  /** What it is called by those who look at the actors. */
  static override readonly name: string = "Workflow";
  readonly #home: JournalHome;

  /** Creates the journal of a workflow that nobody has started. */
  constructor(home: JournalHome) {
    // What is in it was checked where the workflow was declared.
    super(new History() as never);
    this.#home = home;
  }

  // ------------------------------------------------------------------------------------------ what others ask for

  start({ input, trace: starter }: Start, ctx: DurableContext<JournalMessage>): boolean {
    if (this.#history.isStarted) return false;
    const { version } = this.#home;
    const trace = this.#home.began(ctx.key, starter);
    this.#change(ctx, () => this.persist({ type: "started", version, input, trace }));
    this.#happened(ctx);
    return true;
  }

  look(): Summary {
    const { isStarted, isOver, end, done, step, open, refusal } = this.#history;
    const waits = open.findLast(({ kind }) => kind !== "step")?.name.slice(1);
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
    if (this.#expired(ctx).length === 0) return;
    // That the time is over is stored with what the code does then: one turn, not two.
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

  advance({ round, after, entries, end, spent }: Advance, ctx: DurableContext<JournalMessage>): Progress {
    if (!this.#isUpToDate(round, after)) return this.#progress(ctx, after, false);
    const expired = this.#expired(ctx);
    this.#change(ctx, () => {
      this.persist({ type: "advanced", entries: [...entries], end, now: ctx.now });
      this.#giveMessages(expired);
    }, spent);
    return this.#progress(ctx, after + entries.length, true);
  }

  settle({ round, outcomes, spent }: Settle, ctx: DurableContext<JournalMessage>): void {
    const open = new Set(this.#history.open.map(({ name }) => name));
    const fresh = outcomes.filter(({ name }) => open.has(name));
    if (round !== this.#history.round || fresh.length === 0) return;
    this.#change(ctx, () => this.persist({ type: "settled", outcomes: fresh }), spent);
  }

  repeat({ round, after, input }: Repeat, ctx: DurableContext<JournalMessage>): Progress {
    if (!this.#isUpToDate(round, after)) return this.#progress(ctx, after, false);
    this.#change(ctx, () => this.persist({ type: "repeated", version: this.#home.version, input }));
    return this.#progress(ctx, 0, true);
  }

  giveUp({ name }: GiveUp): void {
    if (!this.#history.givenUp.includes(name)) this.persist({ type: "gaveUp", name });
  }

  undo({ name, spent }: Undo, ctx: DurableContext<JournalMessage>): void {
    if (this.#history.undone.includes(name)) return;
    this.#change(ctx, () => this.persist({ type: "wasUndone", name }), spent);
  }

  finish(_: Finish, ctx: DurableContext<JournalMessage>): void {
    if (!this.#history.isOver) this.#change(ctx, () => this.persist({ type: "finished" }));
  }

  #happened(ctx: DurableContext<JournalMessage>): void {
    this.#home.happened(ctx.key, () => this.#progress(ctx, 0, true));
  }

  get #history(): History {
    return this.state as unknown as History;
  }

  /** What has happened after so many entries. */
  #progress(ctx: DurableContext<JournalMessage>, after: number, isTaken: boolean): Progress {
    const { round, entries, version, input, trace, heard, givenUp, undone } = this.#history;
    let to = after;
    for (let length = 0; to < entries.length && length < PAGE_LENGTH; to++) {
      const entry = entries[to]!;
      length += ENTRY_LENGTH + ("settled" in entry ? entry.settled.value?.length ?? 0 : 0);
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

  /** Whether the code knows everything that has happened: then it may go on. */
  #isUpToDate(round: number, after: number): boolean {
    const { round: current, entries, end } = this.#history;
    return current === round && entries.length === after && end === undefined;
  }

  /** The names of what is open although its time is over. */
  #expired({ now }: DurableContext<JournalMessage>): string[] {
    const { open, end, isOver } = this.#history;
    if (end !== undefined || isOver) return [];
    return open.filter(({ dueAt = Infinity }) => dueAt <= now).map(({ name }) => name);
  }

  /**
   * Gives messages to those who wait for them, both in their order, but not where the time was over before. Returns
   * whether anybody got one.
   */
  #giveMessages(expired: readonly string[]): boolean {
    const { open, inbox } = this.#history;
    if (inbox.length === 0) return false;
    const taken = new Set<number>();
    const places: { name: string; at: number }[] = [];
    for (const { name, kind, type } of open) {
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
    const wasStanding = isStanding(this.#history);
    change();
    const dueAt = wakeAt(this.#history);
    if (dueAt !== wokenAt) {
      if (dueAt === Infinity) ctx.cancelLater("wake");
      else ctx.runLater(Math.max(0, dueAt - ctx.now), { type: "wake" });
    }
    if (isStanding(this.#history) !== wasStanding) {
      if (wasStanding) ctx.cancelLater("resume");
      else (ctx as TurnContext).runAtStart({ type: "resume" });
    }
    if (!isOver && this.#history.isOver) ctx.runLater(HISTORY_KEPT_MS, { type: "forget" });
    if (spent.length > 0) (ctx as TurnContext).forgetAnswers(spent);
  }
}

/** When the time of something is over, in ms since 1970. */
function wakeAt({ open, end, isOver }: History): number {
  let at = Infinity;
  if (end === undefined && !isOver) { for (const { dueAt = Infinity } of open) at = Math.min(at, dueAt); }
  return at;
}

/** Whether there is more to do than to wait: then the next process goes on with it by itself, should this one end. */
function isStanding({ isStarted, isOver, end, heard, entries, open }: History): boolean {
  if (!isStarted || isOver) return false;
  // Code that waits for nothing cannot go on: code that can may be deployed.
  return end !== undefined || heard < entries.length || open.length === 0 || open.some(({ kind }) => kind === "step");
}
