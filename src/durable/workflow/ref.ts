/**
 * The address of a workflow, wherever it runs.
 * @module
 */

import type { SendOptions } from "../../addr.ts";
import { AskTimeoutError } from "../../ask_timeout_error.ts";
import type { Clock } from "../../clock.ts";
import { onAbort } from "../../internal/abort_listeners.ts";
import type { AnyMessage } from "../../message.ts";
import { decode, encode } from "../actor/state.ts";
import type { Routes } from "../host/routes.ts";
import { typeIn } from "../kind.ts";
import { RESULT_LENGTH_MAX } from "../limits.ts";
import { streamOf } from "../store/turn.ts";
import type { Summary } from "./history.ts";
import type { WorkflowRef, WorkflowStatus } from "./kind.ts";
import { rejectionFrom } from "./refusal.ts";

/** An operation that only the process running the workflow can perform. */
export type Operation =
  | { readonly name: "status" }
  /** Waits for the end, and returns the summary. May return earlier, in which case the caller asks again. */
  | { readonly name: "wait" }
  | { readonly name: "retry" }
  | { readonly name: "skip"; readonly step: string; readonly result: string | undefined };

/** What an address needs. */
export interface WorkflowHost {
  /** Routes messages to the journals. */
  readonly routes: Routes;
  readonly clock: Clock;
  /** Performs an operation on the node that runs the workflow. */
  readonly operate: (stream: string, operation: Operation, options?: SendOptions) => Promise<unknown>;
}

/** The workflow of a kind with a key. */
export function workflowRef(host: WorkflowHost, kind: string, key: string): WorkflowRef<unknown, unknown, AnyMessage> {
  const stream = streamOf(kind, key);
  const ask = (message: object, options?: SendOptions): Promise<unknown> =>
    host.routes.to(stream).send(stream, message as AnyMessage, options);
  return {
    id: `/${stream}`,
    key,
    start: async (input, options) => {
      return await ask({ type: "start", input: encodeGiven(input, "the input") }, options) as boolean;
    },
    send: async (msg, options) => {
      typeIn(msg);
      await ask({ type: "deliver", message: JSON.parse(encodeGiven(msg, "the message")!) }, options);
    },
    result: (options) => resultOf(host, stream, options),
    status: async (options) => await host.operate(stream, { name: "status" }, options) as WorkflowStatus,
    cancel: async (reason, options) => {
      await ask({ type: "cancel", reason: reason ?? "The workflow was cancelled" }, options);
    },
    retry: async () => void await host.operate(stream, { name: "retry" }),
    skip: async (step, result) => {
      const operation = { name: "skip", step, result: encodeGiven(result, "the result") } as const;
      return await host.operate(stream, operation) as boolean;
    },
  };
}

/** The abort reason for a wait that is no longer needed. */
const IS_OVER = "The wait is over";

/** Waits for the result. */
async function resultOf(
  { operate, clock }: WorkflowHost,
  stream: string,
  { timeout = Infinity, signal }: SendOptions = {},
): Promise<unknown> {
  signal?.throwIfAborted();
  const given = Promise.withResolvers<never>();
  const timer = timeout === Infinity ? undefined : clock.schedule(timeout, () => {
    const options = { target: `/${stream}`, messageType: "result", timeoutMs: timeout };
    given.reject(new AskTimeoutError({ ...options, started: true, queued: 0, busyMs: undefined }));
  });
  const forget = signal && onAbort(signal, () => given.reject(signal.reason));
  const over = new AbortController();
  try {
    for (;;) {
      const waiting = operate(stream, { name: "wait" }, { timeout: Infinity, signal: over.signal });
      const { end, isOver } = await Promise.race([waiting, given.promise]) as Summary;
      if (end !== undefined && end.refusal === undefined) return decode(end.value);
      if (end?.refusal !== undefined && isOver) throw rejectionFrom(end.refusal);
    }
  } finally {
    // Without a reason, the runtime would create an error with a stack trace each time.
    over.abort(IS_OVER);
    timer?.cancel();
    forget?.();
  }
}

/** Encodes an input, a message or the result of a skipped step as JSON, and checks its length. */
export function encodeGiven(value: unknown, what: string): string | undefined {
  const text = encode(value, what);
  if (text === undefined || text.length <= RESULT_LENGTH_MAX) return text;
  throw new RangeError(`Cannot take ${what} of ${text.length} characters: the limit is ${RESULT_LENGTH_MAX}`);
}
