/**
 * Performs the operations of `operations.ts` on the node that owns the workflow's shard. Those that need the run of a
 * lent job go to its borrower.
 * @module
 */

import type { RemoteAskOptions } from "../../actor/runtime/sending/ask.ts";
import { ignore } from "../../base/waiting/ignore.ts";
import { LOAD_ONLY } from "../../keyed/delivery.ts";
import { readReceipt, type ReceiptIds } from "../../durable/repair/receipts.ts";
import type { Operation } from "../../keyed/routes.ts";
import type { WorkflowStatus } from "../api/kind.ts";
import { forkCalls } from "../code/fork_replay.ts";
import type { StepResult } from "../history/commands.ts";
import { repeatedSiblingsWarning } from "../history/fork_siblings.ts";
import { RUNNING_SUMMARY } from "../history/summary.ts";
import { type Version, versionNamed } from "../history/versions.ts";
import { withNextAttempts } from "../index/pending_details.ts";
import type { JournalMessage } from "../journal/journal.ts";
import type { Repair } from "../journal/requests.ts";
import { CODE_IS_BEHIND, type WaitId } from "../journal/wakes.ts";
import type { Visit } from "../lending/protocol.ts";
import { awaitOutputDeleted } from "../output/deletion.ts";
import type { WorkflowOperation } from "./operations.ts";
import type { ShardRuns } from "./shard_runs.ts";
import { catchUp, readReply, readStatus, STATUS_CATCH_UP_MS, summaryWithResult, wasDeleted } from "./workflow_reads.ts";
import type { Workflows } from "./workflows.ts";

/**
 * How many reactions of the code `wake` waits for. A workflow that reacts more often in a row is busy, and not
 * sleeping.
 */
const WAKE_TRIES_MAX = 20;

/** The repairs that act on a workflow's run, and so go to the borrower of a lent job. */
const RUN_REPAIRS: ReadonlySet<string> = new Set([
  "retry",
  "move",
  "skip",
  "skipOnly",
  "skipAsFailed",
  "wake",
  "terminate",
]);

/** What `skip()` asks for. */
interface SkipRequest extends Repair {
  readonly key: string;
  readonly name: string;
  readonly outcome: StepResult;
  readonly isUndo: boolean | undefined;
  readonly receipts: ReceiptIds;
}

/** Restricts the repeat of an interrupted skip to what its first attempt found. */
interface SkipTarget {
  readonly isUndo: boolean;
  readonly round: number;
}

/** Performs the operations on the workflows of one kind in one shard. */
export class OperationRunner {
  readonly #host: Workflows;
  readonly #runs: ShardRuns;
  /** The latest in-flight request of `wake` for each workflow. */
  readonly #pendingWakeRequests: Map<string, Promise<unknown>> = new Map();
  /** The skips in progress, except those whose workflow was deleted meanwhile. */
  readonly #repeatableSkips: Set<SkipRequest> = new Set();

  constructor(host: Workflows) {
    this.#host = host;
    this.#runs = host.runs;
  }

  /** Performs an operation, or forwards it to the borrower of a lent job. */
  operate(key: string, operation: WorkflowOperation | Visit, options: RemoteAskOptions): Promise<unknown> {
    if (operation.name === "visit") return this.#runs.borrowed.receive(operation);
    if (RUN_REPAIRS.has(operation.name)) return this.#repair(key, operation, options);
    const isLive = operation.name === "status"
      ? operation.whenCaughtUp
      : operation.name === "history" && operation.withOutlook;
    if (!isLive || !this.#runs.lent.has(key)) return this.perform(key, operation, options);
    // Only the borrower knows what the run is doing. Without its reply, what is stored has to do.
    return this.#runs.lent.forward(key, operation, { timeout: STATUS_CATCH_UP_MS }).catch(() => false as const)
      .then((reply) => reply ? reply.result : this.perform(key, operation, options));
  }

  /** Performs an operation in this shard, even if the job is lent. */
  async perform(
    key: string,
    operation: WorkflowOperation,
    { timeout = Infinity, signal, wholeTimeout }: RemoteAskOptions = {},
  ): Promise<unknown> {
    const host = this.#host;
    const { runs, shard, clock, hostedWorkflow: { codes } } = host;
    const entityId = host.entityIdOf(key);
    const { receipts, onlyIf } = operation as Operation & Repair;
    // The condition is checked again at the change. Some repairs interrupt the run before that.
    if (onlyIf !== undefined) await runs.send(key, { type: "checkRepair", onlyIf });
    switch (operation.name) {
      case "status":
        if (operation.whenCaughtUp) await catchUp(host, key);
        return await readStatus(host, key, { timeout, signal, wholeTimeout });
      case "output":
        return await runs.send(key, { type: "findOutput" }) ?? { isDeleted: await wasDeleted(host, entityId) };
      case "wait":
        // If the caller has aborted the wait, any summary without a result will do.
        return await host.resultWaiters.wait(entityId, () => summaryWithResult(host, key), { signal }) ??
          RUNNING_SUMMARY;
      case "reply": {
        const { ticket } = operation;
        const reads = { failed: 0 };
        const read = () => readReply(host, key, ticket, reads);
        const reply = await host.replyWaiters.wait(entityId, read, { ticket, signal });
        signal?.throwIfAborted();
        return reply;
      }
      case "preload":
        if (shard.actors.running(entityId) !== undefined) return;
        shard.actors.send(entityId, LOAD_ONLY, { timeout: Infinity }).catch(ignore("The grant loads it again"));
        return runs.unloadLater(key);
      case "retry":
        return await this.#retry(key, undefined, { receipts, onlyIf });
      case "move":
        if (!codes.has(operation.version)) return `its node has only ${codes}`;
        return await this.#retry(key, versionNamed(operation.version), { receipts, onlyIf });
      case "rerun":
        return await runs.send(key, { type: "rerun", receipts, onlyIf });
      case "history": {
        // A hold is committed shortly after it is reported, so wait until the history includes it.
        if (runs.get(key)?.held !== undefined) await runs.get(key)!.caughtUp();
        const { from, limit, withOutlook } = operation;
        const page = await runs.send(key, { type: "readTimeline", from, limit, withOutlook });
        if (page === null || !withOutlook) return page;
        const tasks = new Map(runs.tasksOf(key).map((task) => [task.step, task]));
        return { ...page, entries: withNextAttempts(page.entries, (step) => tasks.get(step)?.nextAttempt) };
      }
      case "pause":
      case "resume":
        return await runs.send(key, { type: "setPaused", isPaused: operation.name === "pause", receipts, onlyIf });
      case "wake": {
        const wait = await this.#sendWhenCaughtUp(key, { type: "findWait", wait: operation.wait }) as WaitId | false;
        return wait && await this.#sendWhenCaughtUp(key, { type: "endWait", wait, receipts, onlyIf }) && wait.name;
      }
      case "delete": {
        // The two requests can be in different commits, so only the removal decides what the caller is told. If the
        // first request fails, assume that the workflow has an output.
        const [mayHaveOutput, isDeleted] = await Promise.all([
          runs.send(key, { type: "findOutput" }).then((output) => output?.id !== undefined, () => true),
          runs.send(key, { type: "remove", receipts, onlyIf }),
        ]);
        if (isDeleted && mayHaveOutput) await awaitOutputDeleted(shard, entityId);
        return isDeleted;
      }
      case "readFork":
        return await runs.send(key, { type: "readFork", from: operation.from, after: operation.after });
      case "readForkCalls": {
        const { from, to } = operation;
        const stored = await runs.send(key, { type: "readForkCalls", from });
        if (stored.unkept.length > 0) host.warn(key, repeatedSiblingsWarning(from!, stored.unkept));
        return await forkCalls(stored, codes, to, { clock, storeTime: shard.now });
      }
      case "writeFork":
        return await runs.send(key, { type: "writeFork", origin: operation.origin, page: operation.page });
      case "noteFork": {
        const { note, endedAt } = operation;
        return await runs.send(key, { type: "noteFork", note, endedAt, receipts, onlyIf });
      }
      case "terminate": {
        const undoing = runs.stepsBeingUndone(key);
        const request = { type: "terminate", reason: operation.reason, undoing, receipts, onlyIf } as const;
        const isTerminated = await runs.sendAndRestartRun(key, request);
        if (isTerminated && !host.isBorrowed(key)) await host.transactionCloser.closeBriefly(key);
        return isTerminated;
      }
      case "skipAsFailed":
      case "skipOnly":
      case "skip": {
        const isUndo = "isUndo" in operation ? operation.isUndo : undefined;
        const outcome = "refusal" in operation ? { refusal: operation.refusal } : { value: operation.result };
        const request = { key, name: operation.step, outcome, isUndo, receipts, onlyIf };
        this.#repeatableSkips.add(request);
        return await this.#skip(request).finally(() => this.#repeatableSkips.delete(request));
      }
    }
  }

  /** Keeps the skips of a deleted workflow from being repeated. */
  deleted(key: string, how: "deleted" | "replaced"): void {
    // A skip may itself begin the next run, in a commit that can still fail. The round tells those two runs apart.
    for (const skip of this.#repeatableSkips) {
      if (skip.key === key && how === "deleted") this.#repeatableSkips.delete(skip);
    }
  }

  /** Performs a repair where the workflow runs. */
  async #repair(key: string, operation: WorkflowOperation, options: RemoteAskOptions): Promise<unknown> {
    const { shard, hostedWorkflow } = this.#host;
    const mayBeLent = shard.isShared && hostedWorkflow.invitations && !this.#runs.get(key)?.hasSteps;
    // A job that is terminated here reaches its borrower anyway, and later messages must not overtake that.
    const loan = mayBeLent && operation.name !== "terminate" && await this.#runs.send(key, { type: "readLoan" });
    if (loan) this.#runs.loanIs(key, loan);
    while (this.#runs.lent.has(key)) {
      const reply = await this.#runs.lent.forward(key, operation, options);
      if (reply !== false) {
        if (operation.name === "terminate" && reply.result) await this.#host.transactionCloser.closeBriefly(key);
        return reply.result;
      }
      // The borrower may have made the change before it lost the job.
      const ids = (operation as Operation).receipts ?? [];
      const receipt = await readReceipt(shard, this.#host.entityIdOf(key), { name: "readReceipt", ids });
      if (receipt !== undefined) return receipt.answer;
    }
    return await this.perform(key, operation, options);
  }

  /** Skips a step, an undo or a call. Returns whether the workflow was at it. */
  async #skip(request: SkipRequest, repeat?: SkipTarget): Promise<boolean> {
    const { key, name, outcome, receipts, onlyIf } = request;
    const { isUndo } = repeat ?? request;
    // A postponed run has no tasks, so replace it.
    if (this.#runs.get(key)?.isPostponed) {
      this.#runs.get(key)!.stop();
      this.#runs.wake(key);
    }
    // A step has no task just after a restart or a takeover, or in a stored backoff. Resuming creates the tasks.
    if (!this.#runs.get(key)?.hasSteps && mayHaveUnfinishedStep(await readStatus(this.#host, key))) {
      this.#runs.wake(key);
      const resumed = this.#runs.get(key);
      await resumed?.caughtUp();
      const isReplaced = this.#runs.active.has(key) && this.#runs.get(key) !== resumed;
      if (repeat !== undefined && isReplaced) return await this.#skip(request, repeat);
    }
    // After a deletion, the key's rounds start at zero again, so the round does not identify the workflow.
    if (repeat !== undefined && !this.#repeatableSkips.has(request)) return false;
    this.#runs.unpark(key);
    const run = this.#runs.get(key);
    const check = onlyIf && (() => this.#runs.send(key, { type: "checkRepair", onlyIf }));
    const result = await run?.skip(name, outcome, isUndo, receipts, repeat?.round, check) ?? false;
    if (result === true) return true;
    if (result === false) {
      return !isUndo && await this.#runs.send(key, { type: "skipCall", name, ...outcome, receipts, onlyIf });
    }
    if (this.#host.isClosed || this.#runs.get(key) === run) throw result.error;
    // Another call, such as `retry()` or `terminate()`, has replaced the run. The repeat must not skip anything else,
    // such as the step's undo, or the same step in the key's next run.
    return await this.#skip(request, { isUndo: result.isUndo, round: run!.round });
  }

  /** Returns whether there was anything to retry. */
  async #retry(key: string, version: Version | undefined, repair: Repair): Promise<unknown> {
    const run = this.#runs.get(key);
    const isWorking = run?.hasSteps || run?.isPostponed || (run?.held ?? this.#runs.parking.get(key)) !== undefined;
    return await this.#runs.sendAndRestartRun(key, { type: "retry", version, isWorking, ...repair }) || isWorking;
  }

  /** Sends a request of `wake` once the code has reacted to everything, including the earlier such requests. */
  #sendWhenCaughtUp(key: string, message: JournalMessage): Promise<unknown> {
    const send = async () => {
      for (let tries = 0; tries < WAKE_TRIES_MAX; tries++) {
        const reply = await this.#runs.send(key, message);
        if (reply !== CODE_IS_BEHIND) return reply;
        await this.#runs.get(key)?.caughtUp();
      }
      return false;
    };
    const sent = (this.#pendingWakeRequests.get(key)?.then(send, send) ?? send()).finally(() => {
      if (this.#pendingWakeRequests.get(key) === sent) this.#pendingWakeRequests.delete(key);
    });
    this.#pendingWakeRequests.set(key, sent);
    return sent;
  }
}

/** Whether a workflow may have a step or an undo that has begun, and has no outcome yet. */
function mayHaveUnfinishedStep({ kind, step, tries }: WorkflowStatus): boolean {
  return tries !== undefined || (step !== undefined && kind !== "done" && kind !== "undone");
}
