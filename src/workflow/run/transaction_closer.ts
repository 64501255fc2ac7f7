/**
 * Closes the `transaction` steps of terminated workflows, so that none commits without a result in the history.
 * @module
 */

import { waitAtMost } from "../../base/waiting/delay.ts";
import type { IdempotencyRecordId } from "../../store/turn.ts";
import { entityIdOf } from "../../keyed/entity_id.ts";
import type { OpenTransaction } from "../history/transactions.ts";
import type { JournalMessage } from "../journal/journal.ts";
import { TRANSACTION_CLOSE_WAIT_MS } from "../limits.ts";
import { type StepOutcome, Transactions, type TransactionsHost } from "../steps/transactions.ts";

const TERMINATED: StepOutcome = { refusal: { text: "The workflow was terminated" } };

type SendToJournal = (key: string, message: JournalMessage) => Promise<unknown>;

/**
 * Closes the `transaction` steps of the terminated workflows of one kind in one shard. A timer of their journals calls
 * it until it has succeeded.
 */
export class TransactionCloser {
  readonly #host: TransactionsHost;
  readonly #kind: string;
  readonly #send: SendToJournal;
  readonly #inProgress: Map<string, { readonly transactions: Transactions; readonly done: Promise<void> }> = new Map();

  constructor(host: TransactionsHost, kind: string, send: SendToJournal) {
    this.#host = host;
    this.#kind = kind;
    this.#send = send;
  }

  /** Settles the outcomes of a terminated workflow's open transactions. Never rejects. */
  close(key: string): Promise<void> {
    const known = this.#inProgress.get(key);
    if (known !== undefined) return known.done;
    const transactions = new Transactions(this.#host, entityIdOf(this.#kind, key));
    const done = this.#closeAll(key, transactions)
      .catch((error) => this.#host.shard.retrying(this.#kind, error))
      .finally(() => this.#inProgress.delete(key));
    this.#inProgress.set(key, { transactions, done });
    return done;
  }

  /** Like `close`, but with a time limit, because an unresponsive process may keep its transaction open. */
  closeBriefly(key: string): Promise<void> {
    return waitAtMost(this.#host.clock, TRANSACTION_CLOSE_WAIT_MS, this.close(key));
  }

  stop(): void {
    for (const { transactions } of this.#inProgress.values()) transactions.stop();
  }

  async #closeAll(key: string, transactions: Transactions): Promise<void> {
    const open = await this.#send(key, { type: "readOpenTransactions" }) as OpenTransaction[] | undefined;
    if (open === undefined) return;
    for (const { name, id, isUndo } of open) {
      const obsoleteRecords: IdempotencyRecordId[] = [];
      const outcome = await transactions.decide(id, TERMINATED, obsoleteRecords);
      if (outcome !== undefined) {
        await this.#send(key, { type: "noteClosed", outcome: { name, ...outcome }, isUndo, spent: obsoleteRecords });
      }
    }
    await this.#send(key, { type: "endClosing" });
  }
}
