/**
 * `ctx.pipeToSelf`: the result of a promise becomes a message to the actor.
 * @module
 */

import type { Cell } from "../life/cell.ts";
import { originOfAbort } from "../reporting/drops.ts";
import { LocalEnvelope, type Turn } from "../sending/envelope.ts";
import type { Incarnation } from "../life/incarnation.ts";
import type { AnyMessage } from "../../message.ts";

/** The functions that make a message of a promise's result. */
export interface PipeMessages<T> {
  readonly onValue: (value: T) => AnyMessage;
  readonly onError: ((error: unknown) => AnyMessage) | undefined;
}

/** Queues a turn for the result of `promise`, unless the incarnation is ending by then. */
export function pipe<T>(cell: Cell, incarnation: Incarnation, promise: PromiseLike<T>, to: PipeMessages<T>): void {
  const { onValue, onError = rethrow } = to;
  const settled = (makeMessage: () => AnyMessage): void => {
    incarnation.pipes--;
    try {
      const message = makeMessage();
      if (typeof message?.type !== "string") {
        throw new TypeError("Cannot pipe a result: its message must be an object with a string `type`");
      }
      deliver(cell, incarnation, message);
    } catch (error) {
      if (incarnation.isClosed) incarnation.report(error);
      else cell.fail(error, false);
    }
  };
  incarnation.pipes++;
  Promise.resolve(promise).then(
    (value) => settled(() => onValue(value)),
    (error) => {
      if (!(incarnation.isAborted && incarnation.isAbortReason(error))) settled(() => onError(error));
      // As for an aborted tell: a plain stop is meant to cancel the work, but a drain should have finished it.
      else if (originOfAbort(cell) === "drain") cell.dropTell({ type: "(piped result)" }, "abandoned");
    },
  );
}

function rethrow(error: unknown): never {
  throw error;
}

function deliver(cell: Cell, incarnation: Incarnation, message: AnyMessage): void {
  const discarded = (): void => cell.dropTell(message, "stopped");
  if (incarnation.isClosed || cell.isStopping) return cell.dropTell(message, "abandoned");
  const turn: Turn = { run: (current) => current === incarnation ? current.handle(message) : discarded(), discarded };
  cell.push(new LocalEnvelope(message, 0, undefined, turn));
}
