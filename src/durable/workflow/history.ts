/**
 * The stored state of a workflow: what its code has asked for, and what came of it.
 * @module
 */

import type { AnyMessage } from "../../message.ts";
import { type Command, COMMANDS, type Entry, type Settlement, type StepResult } from "./commands.ts";
import { addOpen, type Open, removeOpen } from "./open.ts";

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
  end: StepResult | undefined;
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
  advanced({ entries, end, now }: { entries: Entry[]; end?: StepResult | undefined; now: number }): void {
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
      if (COMMANDS[kind].runsHere) history.step = name;
      continue;
    }
    const { name, refusal } = entry.settled;
    givenUp?.delete(name);
    const open = removeOpen(history.open, name);
    if (refusal !== undefined) history.refusal = refusal.text;
    else if (open !== undefined && COMMANDS[open.kind].runsHere) history.done++;
  }
  if (givenUp !== undefined) history.givenUp = [...givenUp];
}

/** Ends the workflow if its code has returned and no step is pending. After a rejection its `Run` ends it. */
function endWhereDone(history: History): void {
  const { end, open } = history;
  if (end === undefined || end.refusal !== undefined || open.some(({ kind }) => COMMANDS[kind].delaysEnd)) return;
  history.isOver = true;
  history.inbox = [];
}

/** The current status of a workflow. */
export interface Summary {
  readonly isStarted: boolean;
  readonly isOver: boolean;
  readonly end?: StepResult | undefined;
  /** How many steps are done. */
  readonly done: number;
  /** The last step that has begun. */
  readonly step?: string | undefined;
  /** The latest pending `sleep` or `receive`. */
  readonly waits?: string | undefined;
  /** The text of the last refusal. */
  readonly refusal?: string | undefined;
}
