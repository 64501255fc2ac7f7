/**
 * A borrower's connection to the journal of one job; see `protocol.ts`.
 * @module
 */

import { sleep } from "../../base/waiting/delay.ts";
import { backoffMs } from "../../base/waiting/backoff.ts";
import { ignore } from "../../base/waiting/ignore.ts";
import { kindOf } from "../../keyed/entity_id.ts";
import { ActorFailedError, MessageError, MessageRefusedError } from "../../actor/errors/message_errors.ts";
import type { AnyMessage } from "../../actor/message.ts";
import { Delivery } from "../../keyed/delivery.ts";
import { IDEMPOTENCY_RETENTION_MS } from "../../keyed/limits.ts";
import { DELIVERY_TIMEOUT_MS } from "../../durable/limits.ts";
import type { Shard } from "../../durable/shard/shard.ts";
import type { FromBorrower } from "../journal/requests.ts";
import { LOAN_RESEND, LOAN_VISITS } from "../limits.ts";

/** The requests that change nothing, and so need no idempotency key. */
const READS: ReadonlySet<string> = new Set(["read", "look", "readLoan", "readTimeline", "expectReaction"]);

/** The failure of a request whose sender no longer has the job. */
export class LoanOverError extends Error {
  constructor() {
    super("This process no longer works on the workflow");
  }
}

/** Sends the requests of a borrowed job's run to its journal: one at a time, and each with effect only once. */
export class BorrowedJob {
  readonly loanId: string;
  /** The repairs that the job's shard has passed on, by their receipts, because it may resend them. */
  readonly repairs: Map<string, Promise<unknown>> = new Map();
  /** How many requests have no reply yet. */
  pending = 0;
  readonly #shard: Shard;
  readonly #entityId: string;
  readonly #onOver: () => void;
  readonly #ended: AbortController = new AbortController();
  #lastRequest: Promise<unknown> = Promise.resolve();
  #requestCount = 0;
  #visitedAt: number;
  #nextVisit: PromiseWithResolvers<void> | undefined;

  /** `onOver` is called if the journal refuses a request, before that request fails. */
  constructor(shard: Shard, entityId: string, loanId: string, onOver: () => void) {
    this.#shard = shard;
    this.#entityId = entityId;
    this.loanId = loanId;
    this.#onOver = onOver;
    this.#visitedAt = shard.clock.now();
  }

  /** Whether the job's shard has been silent for so long that it may have stored a cancellation or a pause. */
  get isOutOfTouch(): boolean {
    return this.#shard.clock.now() - this.#visitedAt > LOAN_VISITS.trustedMs;
  }

  /** Returns undefined if a step may begin, or else a promise for when to check again. */
  unconfirmed(): Promise<void> | undefined {
    return this.isOutOfTouch ? (this.#nextVisit ??= Promise.withResolvers()).promise : undefined;
  }

  visited(): void {
    this.#visitedAt = this.#shard.clock.now();
    this.#nextVisit?.resolve();
    this.#nextVisit = undefined;
  }

  /** @throws {LoanOverError} If the loan is over. */
  send(request: AnyMessage): Promise<unknown> {
    this.pending++;
    const reply = this.#lastRequest.then(() => this.#deliver(request)).finally(() => this.pending--);
    this.#lastRequest = reply.catch(ignore("Its sender gets the error"));
    return reply;
  }

  end(): void {
    this.#ended.abort();
  }

  async #deliver(request: AnyMessage): Promise<unknown> {
    const { routes, clock } = this.#shard;
    const { signal } = this.#ended;
    const message: FromBorrower = { type: "fromBorrower", loanId: this.loanId, request };
    const id = `loan ${this.loanId} ${this.#requestCount++}`;
    const origin = { kind: "key", id, content: "", keptMs: IDEMPOTENCY_RETENTION_MS } as const;
    // A request must not be resent after the journal may have forgotten its key.
    const resendsUntil = clock.now() + IDEMPOTENCY_RETENTION_MS / 2;
    for (let failures = 1; !signal.aborted && clock.now() < resendsUntil; failures++) {
      try {
        const sent = READS.has(request.type) ? message : new Delivery(message, origin);
        const reply = await routes.to(this.#entityId).send(this.#entityId, sent, {
          timeout: DELIVERY_TIMEOUT_MS,
          signal,
        }) as false | { readonly value: unknown };
        if (reply === false) break;
        return reply.value;
      } catch (error) {
        if (signal.aborted) break;
        const isFinal = error instanceof ActorFailedError || error instanceof MessageRefusedError;
        if (isFinal || !(error instanceof MessageError)) throw error;
        this.#shard.retrying(kindOf(this.#entityId), error);
        await sleep(clock, backoffMs(failures, LOAN_RESEND), signal);
      }
    }
    if (!signal.aborted) this.#onOver();
    throw new LoanOverError();
  }
}
