/**
 * Makes the changes of an HTTP request take effect once, at whichever replicas the request is repeated.
 *
 * The request makes its calls through a {@linkcode RequestScope}, which derives an id from the request's id and the
 * entity that is called. A repair stores a receipt under that id, and a message has it as its idempotency key. So a
 * request can make one change to each entity.
 * @module
 */

import type { SendOptions } from "../actor/addr.ts";
import type { AnyMessage } from "../actor/message.ts";
import { textHash } from "../keyed/text_hash.ts";
import { Delivery } from "../keyed/delivery.ts";
import { OPERATION_TIMEOUT_MS } from "../keyed/limits.ts";
import { needsReceipt, type ReadReceipt, type Receipt, type StoreReceipt } from "../durable/repair/receipts.ts";
import type { Mailboxes, Operation, OperationRoutes } from "../keyed/routes.ts";
import { REQUEST_ID_PREFIX, REQUEST_KEPT_MS } from "../store/receipt_ids.ts";
import { SCHEDULE_KIND } from "../store/turn.ts";
import { entityIdOf, kindOf } from "../keyed/entity_id.ts";
import { SUMMARY_REQUEST } from "../workflow/journal/requests.ts";
import type { WorkflowOperation } from "../workflow/run/operations.ts";

const OPERATION_OPTIONS = { timeout: OPERATION_TIMEOUT_MS };

/** The routes of one HTTP request on a shared store, and what the attempts of that request have stored. */
export class RequestScope implements OperationRoutes {
  readonly #routes: OperationRoutes;
  readonly #requestId: string;

  /** All attempts of a request have the same `requestId`. */
  constructor(routes: OperationRoutes, requestId: string) {
    this.#routes = routes;
    this.#requestId = requestId;
  }

  to(entityId: string): Mailboxes {
    const mailboxes = this.#routes.to(entityId);
    return {
      send: (entityId, message, options) =>
        mailboxes.send(entityId, this.#withIdempotencyKey(entityId, message), options),
      doSend: (...args) => mailboxes.doSend(...args),
      trySend: (...args) => mailboxes.trySend(...args),
    };
  }

  operate(entityId: string, operation: Operation, options?: SendOptions): Promise<unknown> {
    const isChange = needsReceipt(operation) || completesFork(operation as WorkflowOperation);
    const sent = isChange ? { ...operation, receipts: [this.#idFor(entityId)] } : operation;
    return this.#routes.operate(entityId, sent, options);
  }

  /** Whether an attempt of this request has changed a workflow. */
  async hasChanged(kind: string, key: string): Promise<boolean> {
    const { answer } = await this.#readReceipt(entityIdOf(kind, key)) ?? {};
    return answer === true || typeof answer === "string";
  }

  /** Stores a JSON value for the other attempts of this request. Returns the value that was stored first. */
  async remember<T>(kind: string, value: T): Promise<T> {
    const operation: StoreReceipt = { name: "storeReceipt", answer: value };
    return await this.operate(entityIdOf(kind, this.#requestId), operation, OPERATION_OPTIONS) as T;
  }

  /** Returns the value that an attempt of this request has remembered, if any. */
  async recall<T>(kind: string): Promise<T | undefined> {
    return (await this.#readReceipt(entityIdOf(kind, this.#requestId)))?.answer as T | undefined;
  }

  async #readReceipt(entityId: string): Promise<Receipt | undefined> {
    const operation: ReadReceipt = { name: "readReceipt", ids: [this.#idFor(entityId)] };
    return await this.#routes.operate(entityId, operation, OPERATION_OPTIONS) as Receipt | undefined;
  }

  #withIdempotencyKey(entityId: string, message: AnyMessage): AnyMessage {
    if (message instanceof Delivery || isInternalRead(entityId, message)) return message;
    // Only the type is compared, because a time in the message may differ between the attempts.
    const content = message.type;
    return new Delivery(message, { kind: "key", id: this.#idFor(entityId), content, keptMs: REQUEST_KEPT_MS });
  }

  #idFor(entityId: string): string {
    return `${REQUEST_ID_PREFIX}${this.#requestId} ${textHash(entityId)}`;
  }
}

/** Whether a message is one of those with which Cinema reads a workflow or a schedule. */
function isInternalRead(entityId: string, message: AnyMessage): boolean {
  return message === SUMMARY_REQUEST || (kindOf(entityId) === SCHEDULE_KIND && message.type === "status");
}

/**
 * Whether an operation completes a fork. A fork is safe to repeat, but needs a receipt so that the repeat can report
 * success.
 */
function completesFork(operation: WorkflowOperation): boolean {
  return operation.name === "noteFork" && operation.note.state === "made";
}
