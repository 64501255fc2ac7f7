/**
 * Implements `WorkflowRef`, the location-transparent handle to a workflow.
 *
 * @module
 */

import type { SendOptions } from "../../actor/addr.ts";
import { AskTimeoutError } from "../../actor/errors/ask_timeout_error.ts";
import { onAbort } from "../../base/waiting/abort_listeners.ts";
import { refuseMisplaced, refuseUnknown } from "../../base/options/check_options.ts";
import type { AnyMessage } from "../../actor/message.ts";
import { checkKey, typeIn } from "../../keyed/kind.ts";
import { textHash } from "../../keyed/text_hash.ts";
import { uncheckedText } from "../../keyed/value/storable.ts";
import { KNOWN_OPTIONS } from "../known_options.ts";
import { optional } from "../../keyed/optional.ts";
import { throwCallError } from "../../keyed/attempt_scope.ts";
import { entityIdOf } from "../../keyed/entity_id.ts";
import { decode, encodeMessage } from "../../keyed/value/storable.ts";
import { checkSize, decodeValue, encodeValue, reasonOf } from "../../store/value/workflow_values.ts";
import { isRejection } from "../../values/rejection.ts";
import type { EarlyOptions, WorkflowRef } from "../api/kind.ts";
import type { OutputOptions } from "../api/output.ts";
import type { StepResult } from "../history/commands.ts";
import { hasResult, outcomeOf } from "../history/lifecycle.ts";
import { rejectionFrom, toStoredRejection } from "../history/refusal.ts";
import type { Summary } from "../history/summary.ts";
import type { RepairCondition } from "../index/condition.ts";
import { WITH_PENDING_DETAILS } from "../index/pending_details.ts";
import { readHistory } from "../index/history_pages.ts";
import { type StartReply, SUMMARY_REQUEST } from "../journal/requests.ts";
import { outputStream } from "../output/reader.ts";
import { StepAttempt } from "../steps/step_attempt.ts";
import { afterWrite } from "./after_write.ts";
import type { WorkflowClient } from "./client.ts";
import { fork } from "./fork.ts";

/** An option of `start` for the gateway, whose inputs are untrusted. See `Start.checksInput`. */
export const CHECKS_INPUT: unique symbol = Symbol("checksInput");

/** An option of `status` for the observer: the status is read once the code has reacted to a repair. */
export const WHEN_CAUGHT_UP: unique symbol = Symbol("whenCaughtUp");

const CANCEL_HINTS = Object.fromEntries(
  KNOWN_OPTIONS.deliver.names.map((name) => [name, `cancel(reason, { ${name} })`]),
);

/** Creates a handle to a workflow. `onlyIf` is the condition of its repairs and of `history()`. */
export function workflowRef(
  client: WorkflowClient,
  kind: string,
  key: string,
  idempotencyKey: string | undefined,
  content?: string,
  onlyIf?: RepairCondition,
): WorkflowRef<unknown, unknown, AnyMessage> {
  const entityId = entityIdOf(kind, key);
  const deliver = <R>(type: "deliver" | "ask", msg: AnyMessage, options: EarlyOptions | undefined): Promise<R> => {
    // As for actors, the idempotency key applies to each type of message separately.
    if (options !== undefined) refuseUnknown(KNOWN_OPTIONS.deliver, options);
    const id = `${JSON.stringify(typeIn(msg))} ${idempotencyKey}`;
    const text = checkSize(encodeMessage(msg, "the message"), "the message");
    const early = options?.early || undefined;
    const metadata = { idempotencyKey: idempotencyKey === undefined ? undefined : id, content, length: text.length };
    return client.send(entityId, { type, message: decode<AnyMessage>(text), early }, options, metadata);
  };
  /** Emits a `"repaired"` event if the operator's action had an effect, and returns `isDone`. */
  const reportRepair = (action: string, isDone: boolean, details: Readonly<Record<string, string>> = {}): boolean => {
    if (isDone) client.emit({ kind: "repaired", action, entity: kind, key, details });
    return isDone;
  };
  const repair = async (name: "rerun" | "pause" | "resume" | "delete", misplaced: unknown): Promise<boolean> => {
    refuseMisplaced(`${name}()`, misplaced);
    return reportRepair(name, await client.operate(entityId, { name, onlyIf }));
  };
  const identity = { id: `/${entityId}`, key };
  // Keep the spread. Without it, V8 allocates this object literal directly in the old generation, where it would keep
  // all these closures in memory until a major collection.
  return {
    ...identity,
    start: withCallErrors(async (input, options) => {
      if (options !== undefined) refuseUnknown(KNOWN_OPTIONS.startByRef, options);
      const checks = options !== undefined && CHECKS_INPUT in Object(options)
        ? { checksInput: true } as const
        : undefined;
      const message = { type: "start", input: encodeValue(input, "the input"), ...checks } as const;
      // A repeated start has another place, which must not make it a different request.
      const hash = idempotencyKey === undefined ? undefined : content ?? textHash(uncheckedText(message)!);
      const metadata = { idempotencyKey, content: hash, length: message.input?.length };
      return await client.send<StartReply>(entityId, { ...message, place: client.nextPlace() }, options, metadata) !==
        false;
    }),
    send: withCallErrors(async (msg, options) => void await deliver("deliver", msg, options)),
    ask: withCallErrors((msg, options) => {
      return waitFor(client, entityId, { ...options, messageType: `${msg?.type}` }, async (signal) => {
        const ticket = await deliver<number>("ask", msg, options);
        const poll = { message: { type: "isPending", ticket }, isReady: (isPending: unknown) => !isPending } as const;
        const reply = client.wait<StepResult>(entityId, { name: "reply", ticket }, poll, signal);
        const failure = `/${entityId} has "${msg.type}" in its inbox, but the wait for its reply has failed`;
        return await afterWrite(reply, { entityId, messageType: msg.type }, failure);
      }) as Promise<never>;
    }),
    result: withCallErrors((options) => {
      if (options !== undefined) refuseUnknown(KNOWN_OPTIONS.wait, options);
      return waitFor(client, entityId, { ...options, messageType: "result" }, async (signal) => {
        for (;;) {
          const summary = await client.wait<Summary>(entityId, { name: "wait" }, POLL_RESULT, signal);
          if (hasResult(summary)) return outcomeOf(summary)!;
          signal?.throwIfAborted();
        }
      });
    }),
    status: withCallErrors((options) => {
      if (options !== undefined) refuseUnknown(KNOWN_OPTIONS.wait, options);
      const waitsForCatchUp = options !== undefined && WHEN_CAUGHT_UP in Object(options);
      return client.operate(
        entityId,
        waitsForCatchUp ? { name: "status", whenCaughtUp: true } : { name: "status" },
        options,
      );
    }),
    cancel: withCallErrors(async (reason, options) => {
      refuseMisplaced("The reason of cancel()", reason, CANCEL_HINTS);
      refuseUnknown(KNOWN_OPTIONS.deliver, options);
      const message = { type: "cancel", reason: reasonOf(reason, "cancelled"), early: options?.early } as const;
      return await client.send<boolean>(entityId, onlyIf === undefined ? message : { ...message, onlyIf }, options);
    }),
    retry: withCallErrors(async (options) => {
      refuseUnknown(KNOWN_OPTIONS.retry, options);
      const version = options?.version;
      if (version === undefined) {
        return reportRepair("retry", await client.operate(entityId, { name: "retry", onlyIf }));
      }
      const move = { name: "move", version: checkKey(version), onlyIf } as const;
      const reply = await client.operate<boolean | string>(entityId, move);
      if (typeof reply === "string") throw new TypeError(`Cannot move /${entityId} to version "${version}": ${reply}`);
      return reportRepair("retry", reply, { version });
    }),
    rerun: withCallErrors((misplaced?: unknown) => repair("rerun", misplaced)),
    terminate: withCallErrors(async (given, misplaced?: unknown) => {
      refuseMisplaced("terminate()", misplaced ?? given);
      const reason = reasonOf(given, "terminated");
      const isDone = await client.operate<boolean>(entityId, { name: "terminate", reason, onlyIf });
      return reportRepair("terminate", isDone, { reason });
    }),
    skip: withCallErrors(async (step, given, options) => {
      refuseUnknown(KNOWN_OPTIONS.skip, options);
      const isUndo = options?.isUndo;
      if (isRejection(given)) {
        if (isUndo) throw new TypeError(`Cannot skip the undo of "${step}" with a Rejection: an undo cannot fail`);
        const fail = { name: "skipAsFailed", step, refusal: toStoredRejection(given), onlyIf } as const;
        return reportRepair("skip", await client.operate(entityId, fail), { step, rejection: fail.refusal.text });
      }
      const result = encodeValue(given, "the result");
      const isDone = await client.operate<boolean>(
        entityId,
        isUndo === undefined
          ? { name: "skip", step, result, onlyIf }
          : { name: "skipOnly", step, result, isUndo, onlyIf },
      );
      return reportRepair("skip", isDone, isUndo ? { step, part: "undo" } : { step });
    }),
    wake: withCallErrors(async (name) => {
      if (name !== undefined && typeof name !== "string") {
        throw new TypeError(`Cannot wake /${entityId}: pass nothing, or the name of a sleep, such as "race.1/sleep"`);
      }
      const wait = await client.operate<string | false>(entityId, { name: "wake", wait: name, onlyIf });
      return wait !== false && reportRepair("wake", true, { wait });
    }),
    history: withCallErrors(async (options = {}) => {
      refuseUnknown(KNOWN_OPTIONS.history, options);
      const operation = { name: "history", withOutlook: WITH_PENDING_DETAILS in options || undefined, onlyIf } as const;
      return await readHistory((range) => client.operate(entityId, { ...operation, ...range }, options), options);
    }),
    pause: withCallErrors((misplaced?: unknown) => repair("pause", misplaced)),
    resume: withCallErrors((misplaced?: unknown) => repair("resume", misplaced)),
    fork: withCallErrors(async (to, options = {}) => {
      refuseUnknown(KNOWN_OPTIONS.fork, options);
      const isForked = await fork(client, entityId, entityIdOf(kind, checkKey(to)), { from: options.from, onlyIf });
      return reportRepair("fork", isForked, { to, ...optional("from", options.from) });
    }),
    delete: withCallErrors((misplaced?: unknown) => repair("delete", misplaced)),
    output: (options: OutputOptions = {}) => {
      refuseUnknown(KNOWN_OPTIONS.output, options);
      return outputStream(client.outputs, kind, key, options) as never;
    },
  };
}

/** Passes the failures of a method through {@linkcode throwCallError}. */
function withCallErrors<F extends (...args: never[]) => Promise<unknown>>(method: F): F {
  return ((...args) => {
    try {
      return method(...args).catch(throwCallError);
    } catch (error) {
      return Promise.reject(error);
    }
  }) as F;
}

const POLL_RESULT = {
  message: SUMMARY_REQUEST,
  isReady: (summary: unknown) => hasResult(summary as Summary),
} as const;

/** The abort reason for a wait that is no longer needed. */
const WAIT_ABORT_REASON = "The wait is over";

/**
 * Waits for a result or a reply, by default without a timeout. If a step calls this, the step releases its `maxSteps`
 * permit during the wait, so that other steps can run.
 */
export async function waitFor(
  client: Waiter,
  entityId: string,
  options: ResultOptions,
  wait: Wait,
): Promise<unknown> {
  const { timeout = Infinity, signal } = options;
  signal?.throwIfAborted();
  const waiting = timeout === Infinity && signal === undefined
    ? wait(undefined)
    : waitWithLimit(client, entityId, options, wait);
  const { value, refusal } = await (StepAttempt.current?.idle(waiting) ?? waiting);
  if (refusal !== undefined) throw rejectionFrom(refusal);
  return decodeValue(value);
}

type Waiter = Pick<WorkflowClient, "clock"> & Partial<Pick<WorkflowClient, "obstacleTo">>;

type ResultOptions = SendOptions & { readonly messageType: string };

/** The signal aborts when the wait is no longer needed. */
type Wait = (signal: AbortSignal | undefined) => Promise<StepResult>;

/** Runs `wait`, and rejects when the timeout expires or the signal aborts. */
async function waitWithLimit(
  { clock, obstacleTo }: Waiter,
  entityId: string,
  { timeout = Infinity, signal, messageType }: ResultOptions,
  wait: Wait,
): Promise<StepResult> {
  const given = Promise.withResolvers<never>();
  const timer = timeout === Infinity ? undefined : clock.schedule(timeout, () => {
    given.reject(timeoutError(`/${entityId}`, messageType, timeout, obstacleTo?.(entityId)));
  });
  const forget = signal && onAbort(signal, () => given.reject(signal.reason));
  const waitController = new AbortController();
  try {
    return await Promise.race([wait(waitController.signal), given.promise]);
  } finally {
    // Without a reason, the runtime would create an error with a stack trace each time.
    waitController.abort(WAIT_ABORT_REASON);
    timer?.cancel();
    forget?.();
  }
}

function timeoutError(
  target: string,
  messageType: string,
  timeoutMs: number,
  blockingReason: unknown,
): AskTimeoutError {
  const why = "the workflow has not reached that point yet, is held or paused, or has not begun; see its status()" +
    (blockingReason instanceof Error ? `. It may also have ended, and be out of reach. ${blockingReason.message}` : "");
  return new AskTimeoutError({ target, messageType, timeoutMs, started: true, queued: 0, busyMs: undefined, why });
}
