/**
 * The record of every message: what its sender was told, where it was handled, and who has reported it.
 * @module
 */

import type { History } from "../runner/history.ts";
import type { Run } from "../world/run.ts";
import type { Burst, Draft } from "./plan.ts";

/** One message, and all that is known of it. */
export interface Receipt {
  readonly id: number;
  readonly burst: Burst;
  readonly draft: Draft;
  readonly sender: Run;
  /** The address, or the pipe, within which the order must hold. */
  readonly channel: object;
  readonly sentAt: number;
  /** The hosts that the sender's node has listed as suspect at that time. */
  readonly suspects: readonly string[];
  readonly handlings: Handling[];
  /** The outcomes that the sender's side has reported, and the reasons that the actor's system has. */
  readonly deadLetters: string[];
  settledAt?: number;
  /** The result of a tell, the outcome of a failed ask, "answered", "cancelled", or "piped" for a chunk. */
  result?: string;
  /** What the send has thrown. */
  error?: unknown;
}

/** One call of a desk's handler. */
export interface Handling {
  readonly receipt: Receipt;
  readonly run: Run;
  /** The same through the restarts of one actor. */
  readonly actor: object;
  /** The kind and key, for an actor by key. */
  readonly key: string | undefined;
  readonly at: number;
}

/** A text that belongs to one message or chunk, so that a part of another one stands out. */
export function paddingOf(id: number, bytes = 0): string {
  return "".padEnd(bytes, `${id} `);
}

/** The receipts of a history. Each entry is also a line of that history. */
export class Ledger {
  readonly receipts: Receipt[] = [];
  /** In the order of their times. */
  readonly handlings: Handling[] = [];
  /** The reports of lost messages of `trySend` by key, which do not say which message it was. */
  readonly failedDeliveries: { readonly key: string; readonly at: number }[] = [];
  readonly history: History;

  constructor(history: History) {
    this.history = history;
  }

  send(sending: Pick<Receipt, "burst" | "draft" | "sender" | "channel">): Receipt {
    const { burst, draft, sender } = sending;
    const id = this.receipts.length;
    const suspects = sender.node.members.filter(({ status }) => status === "suspect").map((member) => member.id);
    const receipt = { ...sending, id, sentAt: this.history.now(), suspects, handlings: [], deadLetters: [] };
    this.receipts.push(receipt);
    this.history.note(`#${id}`, `${sender.name} sends by ${burst.path} to ${burst.to}: ${JSON.stringify(draft)}`);
    return receipt;
  }

  handle(id: number, where: Pick<Handling, "run" | "actor" | "key">): Receipt {
    const receipt = this.receipts[id]!;
    const handling = { ...where, receipt, at: this.history.now() };
    receipt.handlings.push(handling);
    this.handlings.push(handling);
    this.history.note(`#${id}`, `is handled on ${where.run.name}`);
    return receipt;
  }

  settle(receipt: Receipt, result: string, error?: unknown): void {
    receipt.result = result;
    receipt.error = error;
    receipt.settledAt = this.history.now();
    this.history.note(`#${receipt.id}`, `is ${result} ${error ?? ""}`);
  }

  deadLetter({ message, error }: { message: object; error?: unknown }, word: string, run: Run): void {
    if (!("id" in message)) return;
    this.receipts[message.id as number]!.deadLetters.push(word);
    this.history.note(`#${message.id}`, `is a dead letter on ${run.name}: ${word} ${error ?? ""}`);
  }

  failedDelivery(key: string, error: unknown, run: Run): void {
    this.failedDeliveries.push({ key, at: this.history.now() });
    this.history.note(key, `${run.name} reports a failed delivery: ${error}`);
  }
}
