/**
 * The inbox of a store: starts, messages and cancels that were stored from outside the cluster.
 * @module
 */

/** The built-in kind that turns rows into tells. The key of one of its actors is the kind that it serves. */
export const INBOX_KIND = "cinema.inbox";

/** What a row can ask for. */
export const VERBS = ["start", "tell", "cancel"] as const;

/** A start, a message or a cancel. */
export interface Posted {
  readonly verb: typeof VERBS[number];
  readonly kind: string;
  readonly key: string;
  /** The encoded input, message or reason. */
  readonly text: string | undefined;
  /** Only for a tell: the type of its message, a space, and its idempotency key. */
  readonly idempotencyKey?: string | undefined;
}

/** A row that waits. */
export interface InboxRow extends Posted {
  /** Its id together with its time, because a restored sequence may give the same id again. */
  readonly mark: string;
}

/** The oldest row of a kind. */
export type InboxHead = Omit<InboxRow, "text" | "idempotencyKey">;

/** The oldest rows that a forwarder has not taken. */
export interface InboxPage {
  /** The round of the forwarder in which it may take them. */
  readonly round: number;
  readonly rows: readonly InboxRow[];
}

/** How a node reads an inbox. */
export interface Inbox {
  /** The oldest row of each of these kinds, and of a limited number of other kinds. It runs one statement. */
  heads(kinds: readonly string[]): Promise<readonly InboxHead[]>;
  /** Deletes the rows that the stored state of the kind's forwarder names, and reads at most `limit` further ones. */
  page(kind: string, limit: number): Promise<InboxPage>;
  /** Lets the idempotency key of a refused row be used again, if it has one. */
  forgetKey(row: Posted): Promise<void>;
}
