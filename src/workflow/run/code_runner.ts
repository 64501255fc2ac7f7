/**
 * Runs the workflow function of one run: replays it from the history, delivers outcomes and cancellations to it, and
 * commits its _reaction_ (the commands that it issues next).
 *
 * A step's callback closes over the variables and promises of one `Replay`, which stop changing when a new `Replay`
 * replaces it. A running attempt cannot switch callbacks. So while any step uses the current `Replay`, the run skips
 * optional replays, and the journal defers incoming messages until the pending reaction is committed. A new replay is
 * still required after a hold, when a pause or cancellation is committed before a reaction, and when a message is
 * committed before the function's return. Later attempts then use the new callbacks.
 *
 * @module
 */

import { LARGE_LENGTH } from "../../durable/limits.ts";
import { PAGE_LENGTH } from "../../store/limits.ts";
import type { WorkState } from "../history/history.ts";
import type { IdempotencyRecordId } from "../../store/turn.ts";
import { entityIdOf } from "../../keyed/entity_id.ts";
import type { HeldError } from "../api/errors.ts";
import { loanLimitError, sizeLimitError } from "../code/overflow.ts";
import { never, type Replay } from "../code/replay.ts";
import { replayHistory } from "../code/replay_history.ts";
import {
  type ActivationInput,
  type Command,
  type Entry,
  isOneWay,
  lengthOfEntry,
  NOT_BEGUN,
  type Settlement,
} from "../history/commands.ts";
import { applyLabelChanges, tagLimitError } from "../history/labels.ts";
import { cancelReasonOf, isUnderWay, mayBeMarked, outcomeOf, phaseOf, workStateOf } from "../history/lifecycle.ts";
import type { JournalMessage, JournalReply, JournalRequest } from "../journal/journal.ts";
import type { Progress, ReplayStart, Verdict } from "../journal/requests.ts";
import type { ResultReservation } from "../steps/result_pacer.ts";
import type { EndedStep, StepRunner } from "../steps/step_runner.ts";
import { StepAttempt } from "../steps/step_attempt.ts";
import type { RunFootprint } from "./footprint.ts";
import { writeWorkflowLog } from "./reports.ts";
import type { HistoryCursor } from "./history_cursor.ts";
import type { RunHost } from "./run.ts";

/** What a {@linkcode CodeRunner} needs of its run. */
export interface CodeRunnerHost {
  /** Whether the run is inactive. */
  readonly isStopped: boolean;
  /** Sends a request to the journal, and resolves once it is committed. Never settles after the run has stopped. */
  record<K extends JournalMessage["type"]>(message: JournalRequest<K>): Promise<JournalReply<K>>;
  /** Called when the workflow function was put on hold. */
  codeHeld(): void;
  /** Called with the stored state of the queue slot, whenever the journal has reported its progress. */
  slotRead(work: WorkState | undefined, awaitsCount: boolean | undefined): void;
  /** Called when the workflow function has ended with a result, before that is committed. */
  codeReturned(): void;
}

/** The other parts of the run, which a {@linkcode CodeRunner} keeps in step with the history. */
export interface CodeRunnerParts {
  readonly cursor: HistoryCursor;
  readonly steps: StepRunner;
  readonly footprint: RunFootprint;
}

/** The history length from which the test store replays the code less often; see `CodeRunner.#onAdvanced`. */
const TEST_REPLAY_GROWTH_DIVISOR = 100;

/** How many times in a row the code may continue after one-way commands, before they are committed. */
const ONE_WAY_ROUNDS_MAX = 100;

/**
 * After how many tells to workflows each further one waits for its commit. A receiver needs a commit for each message,
 * so a faster sender would fill its inbox, and messages that meet a full inbox lose their order.
 */
const UNPACED_TELLS_MAX = 100;

/** Owns the current {@linkcode Replay} of a workflow, and the outcomes that are waiting to be delivered to it. */
export class CodeRunner {
  /** The current execution of the workflow function; undefined if the function must be replayed from the start. */
  replay: Replay | undefined;
  /** The error that blocks the workflow function. The function is replayed again when the run is next woken. */
  error: HeldError | undefined;
  /** Whether the journal has recorded the end of the workflow function. */
  hasEnded = false;
  readonly #host: RunHost;
  readonly #key: string;
  readonly #run: CodeRunnerHost;
  readonly #cursor: HistoryCursor;
  readonly #steps: StepRunner;
  readonly #footprint: RunFootprint;
  /** The reservation in the `ResultPacer`, which limits the size of the step results being committed. */
  #resultReservation: ResultReservation | undefined;
  /** Committed outcomes and cancellations that have not been delivered to the workflow function yet. */
  #undelivered: ActivationInput[] = [];
  /** The names of commands past their deadline. Their outcomes are committed with the workflow's next commands. */
  #expiredWaits: readonly string[] = [];
  /** The outcomes of child workflows, which are committed with the workflow's next commands. */
  #childOutcomes: readonly Settlement[] = [];
  /**
   * The length of the history at which the code's next commands will be appended. While the history has this length,
   * the journal keeps new messages in the inbox, so that they cannot invalidate those commands.
   */
  #reactionPosition: number | undefined;
  /** With the test store, the position from which the function is next replayed. */
  #nextTestReplayAt = 0;
  /** Set if the code has failed after uncommitted one-way commands. Each is then committed before it resolves. */
  #commitsOneWayFirst = false;
  /** How many tells to workflows have resolved before their commit. */
  #unpacedTellCount = 0;
  /** Whether the code's last activation has left such a tell to wait for its commit. */
  #hasPacedTell = false;

  constructor(host: RunHost, key: string, run: CodeRunnerHost, { cursor, steps, footprint }: CodeRunnerParts) {
    this.#host = host;
    this.#key = key;
    this.#run = run;
    this.#cursor = cursor;
    this.#steps = steps;
    this.#footprint = footprint;
  }

  /** Whether committed outcomes or cancellations have yet to be delivered to the workflow function. */
  get hasUndelivered(): boolean {
    return this.#undelivered.length > 0;
  }

  /** Whether the function's next commands will be committed at this length of the history. */
  reactsAt(length: number): boolean {
    return this.#reactionPosition === length;
  }

  /** Puts the workflow function on hold, unless it already is or the run has stopped. */
  hold(error: HeldError): void {
    if (this.#run.isStopped || this.error !== undefined) return;
    this.error = error;
    this.#host.emit({ kind: "held", workflow: this.#host.hostedWorkflow.name, key: this.#key, error });
    this.#run.codeHeld();
  }

  /** Ends the hold, so that the workflow function is replayed from the start. */
  liftHold(): void {
    this.error = undefined;
    this.#commitsOneWayFirst = false;
    this.resetReplay();
  }

  /** Releases the reservation for large step results, if there is one. */
  endResultReservation(): void {
    this.#resultReservation?.end();
    this.#resultReservation = undefined;
  }

  /** Reads new entries from the journal, and replays the code if it is not running. */
  async read(): Promise<void> {
    if (this.#cursor.unconfirmed !== undefined) this.resetReplay();
    let initial = this.#cursor.beginRead();
    const entries: Entry[] = [];
    let beginning: ReplayStart | undefined;
    let progress: Progress;
    do {
      const request = { type: "read", round: this.#cursor.round, after: this.#cursor.position } as const;
      progress = initial ?? await this.#run.record(request);
      initial = undefined;
      if (progress.round !== this.#cursor.round) {
        this.resetReplay(progress.round);
        this.#cursor.continueRead();
        entries.length = 0;
      }
      if (progress.beginning !== undefined) beginning = progress.beginning;
      for (const entry of progress.entries) entries.push(entry);
      this.#cursor.advance(progress.entries.length);
    } while (!progress.isLast);
    this.#applyProgress(progress);
    if (!isUnderWay(this.#cursor.summary)) return;
    const phase = phaseOf(this.#cursor.summary);
    if (phase === "queued") {
      // Once the queue admits the workflow, the replay must read the history from the start.
      this.#cursor.forgetEntries();
      this.replay = undefined;
      return;
    }
    if (this.replay !== undefined) return this.#index(entries, entries);
    this.#footprint.reset(beginning!.input);
    this.#steps.restore(beginning!, entries, phase === "undoing");
    await this.#host.hostedWorkflow.replays.acquire();
    try {
      this.replay = await this.#replayFrom(beginning!, entries);
    } finally {
      this.#host.hostedWorkflow.replays.release();
    }
    const names = this.replay.newlyIrreversible;
    if (names !== undefined && phase === "running" && mayBeMarked(this.#cursor.summary)) {
      await this.#run.record({ type: "makeIrreversible", round: this.#cursor.round, names });
      this.resetReplay();
      return await this.read();
    }
    this.#steps.rebind(this.replay.steps);
    this.#index(entries, entries.slice(beginning!.heard));
    // Warnings are normally reported after a commit. If the code only waits, its next commit may come at the wait's
    // deadline, which is too late to warn that a deployment has changed that deadline. So report them now.
    if (!this.hasActivationInputs && this.replay.isOnlyWaiting) this.#reportWarnings(this.replay);
  }

  #applyProgress({ summary, hasCodeEnded, expired, arrived, rate, awaitsCount }: Progress): void {
    this.#cursor.setSummary(summary);
    this.hasEnded = hasCodeEnded;
    this.#run.slotRead(workStateOf(summary), awaitsCount);
    this.#steps.counts.read(rate);
    this.#expiredWaits = expired;
    this.#childOutcomes = arrived;
  }

  /** @throws {HeldError} If no version of the workflow function matches the history. */
  #replayFrom(beginning: ReplayStart, entries: readonly Entry[]): Promise<Replay> {
    const { hostedWorkflow, clock, shard } = this.#host;
    return replayHistory(
      hostedWorkflow.codes,
      { beginning, entries, summary: this.#cursor.summary, hasCodeEnded: this.hasEnded },
      {
        key: this.#key,
        entityId: entityIdOf(hostedWorkflow.name, this.#key),
        steps: hostedWorkflow.steps,
        log: (line) => writeWorkflowLog(hostedWorkflow.name, this.#key, line),
        clock,
        awaitTimeSlice: hostedWorkflow.awaitTimeSlice,
        storeTime: shard.now,
        onIllegalCall: (error) => this.#onIllegalCall(error),
      },
    );
  }

  /**
   * Handles an illegal call of the workflow context. Puts the calling step on hold if there is one, and otherwise the
   * workflow function, unless the function has ended or was cancelled.
   */
  #onIllegalCall(error: HeldError): void {
    if (StepAttempt.current !== undefined) StepAttempt.current.failWith(error);
    else if (!this.hasEnded && cancelReasonOf(this.#cursor.summary) === undefined) this.hold(error);
  }

  /** Indexes stored entries. `undelivered` is the subset that the code has not seen. */
  #index(entries: readonly Entry[], undelivered: readonly Entry[]): void {
    this.#steps.index(entries, this.replay!.steps);
    this.#footprint.add(entries);
    if (this.hasEnded) return;
    for (const entry of undelivered) if (!("asked" in entry)) this.#undelivered.push(entry);
  }

  /** Discards the cached history, so that it is read and replayed from the start. */
  resetReplay(round: number = this.#cursor.round): void {
    if (round !== this.#cursor.round) this.#nextTestReplayAt = 0;
    this.#steps.forgetHistory(round !== this.#cursor.round);
    if (this.#steps.tasks.size > 0) this.replay?.release();
    this.#cursor.rewind(round);
    this.replay = undefined;
    this.#reactionPosition = undefined;
    this.#undelivered = [];
  }

  /** Whether any outcome or cancellation has yet to be delivered to the workflow function. */
  get hasActivationInputs(): boolean {
    return this.#undelivered.length + this.#expiredWaits.length + this.#childOutcomes.length > 0 ||
      this.#steps.hasEnded;
  }

  /**
   * Delivers pending outcomes to the workflow function, and commits its next commands. Returns `false` for a no-op.
   *
   * @throws {HeldError} If the function fails.
   */
  async resume(): Promise<boolean> {
    const replay = this.replay!;
    const entries: Entry[] = [];
    const ended: EndedStep[] = [];
    const hasActivationInputs = this.hasActivationInputs;
    // Make the journal defer messages until this commit. It already does while committed outcomes are undelivered.
    if (hasActivationInputs && this.#undelivered.length === 0 && this.#steps.usesCode) {
      const after = this.#reactionPosition = this.#cursor.position;
      // The journal of a borrowed job cannot see this field.
      if (this.#host.isBorrowed(this.#key) && !await this.#run.record({ type: "expectReaction", after })) {
        this.#cursor.markUnread();
        return true;
      }
    }
    replay.takeNewEntries(entries);
    if (hasActivationInputs) {
      // After any other wait, the receiver has had the time for one more tell, which may be the one before the return.
      if (!this.#hasPacedTell) this.#unpacedTellCount = Math.min(this.#unpacedTellCount, UNPACED_TELLS_MAX - 1);
      this.#hasPacedTell = false;
      await this.#deliver(replay, entries, ended);
    }
    if (replay.unawaitedActions?.size) await settleCancelledUnstoredSteps(replay, entries);
    const continuesAhead = !this.#commitsOneWayFirst && !replay.isLenient && entries.some(asksOneWay);
    if (continuesAhead) await this.#settleOneWayCommands(replay, entries);
    const concluding = replay.conclude(outcomeOf(this.#cursor.summary) === undefined);
    const concluded = concluding instanceof Promise ? await concluding : concluding;
    // `again` empties the history, so the commands before it need a commit of their own.
    const verdict = continuesAhead && concluded?.kind === "again" ? undefined : concluded;
    const labels = applyLabelChanges(this.#cursor.summary, replay.sideOutputs.takeLabels());
    const tagError = tagLimitError(labels);
    const loanError = this.#host.isBorrowed(this.#key) ? loanLimitError(entries) : undefined;
    const failure = replay.failure ?? this.error ?? sizeLimitError(entries) ?? tagError ?? loanError;
    if (failure !== undefined && continuesAhead) {
      // The code was told that its one-way commands are sent, so they must not be lost with the failure.
      this.#commitsOneWayFirst = true;
      this.#steps.requeueOutcomes(ended);
      this.resetReplay();
      return true;
    }
    if (failure !== undefined) {
      // Store the tags despite the failure, because operators search for held workflows by tag.
      if (labels !== undefined && tagError === undefined && this.#cursor.unconfirmed === undefined) {
        this.#cursor.setSummary(await this.#run.record({ type: "label", labels }));
      }
      // The steps have completed, so their outcomes are stored even though the code has failed.
      this.#steps.requeueOutcomes(ended);
      if (cancelReasonOf(this.#cursor.summary) === undefined || replay.hasSeenCancel) throw failure;
      await this.#run.record({ type: "dropCode" });
      this.resetReplay();
      return true;
    }
    if (
      !hasActivationInputs && entries.length === 0 && verdict === undefined && !replay.deterministicValues.hasUnstored
    ) {
      return false;
    }
    if (verdict === undefined && !replay.unawaitedActions?.size) this.#steps.markMoreStepsStartable(ended.length);
    this.#steps.noteNewSteps(entries);
    if (verdict?.kind === "ended" && verdict.refusal === undefined) this.#run.codeReturned();
    const progress = await this.#run.record({
      type: "advance",
      round: this.#cursor.round,
      after: this.#cursor.position,
      unconfirmed: this.#cursor.unconfirmed,
      entries,
      seen: replay.deterministicValues.takeUnstored(),
      paused: replay.paused,
      withCallback: replay.pausedWithCallback,
      replies: replay.sideOutputs.takeReplies(),
      withdrawn: replay.takeWithdrawn(),
      rule: replay.rule,
      lateCalls: replay.takeLateCalls(),
      spent: obsoleteRecordsOf(ended),
      labels,
      verdict,
    });
    if (progress.isTaken) this.#reportWarnings(replay);
    this.#onAdvanced(progress, entries, ended, verdict);
    return true;
  }

  /**
   * Completes the new calls of `start`, `tell` and `cancel` before their commit, and appends the resulting history to
   * `entries`. What the code does next shares that commit, so no cancellation can come between them and a return.
   */
  async #settleOneWayCommands(replay: Replay, entries: Entry[]): Promise<void> {
    let from = 0;
    let length = 0;
    for (let round = 0; round < ONE_WAY_ROUNDS_MAX && from < entries.length && length < PAGE_LENGTH; round++) {
      const added = entries.slice(from);
      from = entries.length;
      const pacesTells = this.#unpacedTellCount >= UNPACED_TELLS_MAX;
      for (const command of openOneWayCommandsIn(added)) {
        if (isTellToWorkflow(command)) {
          this.#hasPacedTell ||= pacesTells;
          if (pacesTells) continue;
          this.#unpacedTellCount++;
        }
        const entry = replay.entryFor({ name: command.name })!;
        entries.push(entry);
        await replay.deliver(entry);
        replay.takeNewEntries(entries);
      }
      if (replay.unawaitedActions?.size) await settleCancelledUnstoredSteps(replay, entries);
      for (const entry of added) length += lengthOfEntry(entry);
    }
  }

  #reportWarnings(replay: Replay): void {
    for (const warning of replay.sideOutputs.takeWarnings() ?? []) this.#host.warn(this.#key, warning);
  }

  /**
   * Delivers outcomes to the workflow function: first those that are already committed, and then the new ones. Appends
   * the new outcomes to `ended`, and the history entries that must be committed to `entries`.
   */
  async #deliver(replay: Replay, entries: Entry[], ended: EndedStep[]): Promise<void> {
    const { endedLength } = this.#steps;
    if (endedLength >= LARGE_LENGTH && !this.#run.isStopped) {
      this.#resultReservation = this.#host.hostedWorkflow.results.enter(endedLength);
      const { granted } = this.#resultReservation;
      if (granted !== undefined) await granted;
      if (this.#run.isStopped) return await never();
    }
    const queued = this.#host.hostedWorkflow.replays.acquire();
    if (queued !== undefined) await queued;
    try {
      for (const input of this.#undelivered.splice(0)) {
        // Stop if the run has stopped. A long history takes time to deliver, and the shard's new owner may already be
        // replaying it.
        if (this.#run.isStopped) return;
        await replay.deliver(input);
        replay.takeNewEntries(entries);
      }
      for (const name of this.#expiredWaits) ended.push({ outcome: { name }, idempotencyRecords: [] });
      for (const outcome of this.#childOutcomes) ended.push({ outcome, idempotencyRecords: [] });
      this.#expiredWaits = [];
      this.#childOutcomes = [];
      for (const one of this.#steps.takeEnded()) ended.push(one);
      for (const { outcome } of ended) {
        const entry = replay.entryFor(outcome);
        if (entry === undefined) continue;
        entries.push(entry);
        await replay.deliver(entry);
        replay.takeNewEntries(entries);
      }
    } finally {
      this.#host.hostedWorkflow.replays.release();
    }
  }

  /** Handles the journal's reply to an `advance` request. */
  #onAdvanced(
    progress: Progress,
    entries: readonly Entry[],
    ended: readonly EndedStep[],
    verdict: Verdict | undefined,
  ): void {
    this.#cursor.confirm();
    this.#reactionPosition = undefined;
    if (!progress.isTaken) {
      // The history changed meanwhile, so the code is replayed.
      this.#steps.requeueOutcomes(ended);
      return this.resetReplay();
    }
    for (const { outcome } of ended) this.#steps.removeStored(outcome.name);
    if (verdict?.kind === "again") return this.resetReplay(progress.round);
    this.replay!.stored();
    this.#applyProgress(progress);
    const entriesOfOthers = progress.entries;
    this.#cursor.advance(entries.length + entriesOfOthers.length);
    if (!progress.isLast) this.#cursor.markUnread();
    this.#index(entries, []);
    this.#index(entriesOfOthers, entriesOfOthers);
    // With the test store, the code is replayed after each turn to expose nondeterminism. A long history is replayed
    // only each time it has grown by one percent.
    if (!this.#host.shard.store.forgets || this.#cursor.position < this.#nextTestReplayAt || this.#steps.usesCode) {
      return;
    }
    this.#nextTestReplayAt = this.#cursor.position + Math.floor(this.#cursor.position / TEST_REPLAY_GROWTH_DIVISOR);
    this.resetReplay();
  }

  /** Stores outcomes of steps without delivering them to the code. Returns whether there were any. */
  async settle(): Promise<boolean> {
    const ended = this.#steps.takeEnded();
    if (ended.length === 0) return false;
    const outcomes = ended.map(({ outcome }) => outcome);
    await this.#run.record({ type: "settle", round: this.#cursor.round, outcomes, spent: obsoleteRecordsOf(ended) });
    for (const { name } of outcomes) this.#steps.removeStored(name);
    this.#cursor.markUnread();
    return true;
  }
}

function asksOneWay(entry: Entry): boolean {
  return "asked" in entry && isOneWay(entry.asked);
}

function isTellToWorkflow(command: Command): boolean {
  return command.kind === "tell" && command.toWorkflow === true;
}

/** The one-way commands among these entries that have no outcome. */
function openOneWayCommandsIn(entries: readonly Entry[]): Iterable<Command> {
  const commands = new Map<string, Command>();
  for (const entry of entries) {
    if ("asked" in entry && isOneWay(entry.asked)) commands.set(entry.asked.name, entry.asked);
    else if ("settled" in entry) commands.delete(entry.settled.name);
  }
  return commands.values();
}

/** Completes the new steps that were cancelled before starting, and appends the resulting history to `entries`. */
async function settleCancelledUnstoredSteps(replay: Replay, entries: Entry[]): Promise<void> {
  for (const name of replay.takeCancelledUnstoredSteps()) {
    const entry = replay.entryFor({ name, ...NOT_BEGUN })!;
    entries.push(entry);
    const delivery = replay.deliver(entry);
    if (delivery !== undefined) await delivery;
    replay.takeNewEntries(entries);
  }
}

/** The idempotency records that can be deleted once these outcomes are stored. */
function obsoleteRecordsOf(ended: readonly EndedStep[]): IdempotencyRecordId[] {
  const records: IdempotencyRecordId[] = [];
  for (const { idempotencyRecords } of ended) for (const id of idempotencyRecords) records.push(id);
  return records;
}
