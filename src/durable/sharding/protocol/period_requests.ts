/**
 * The questions that nodes ask each other about an exclusive kind, and their answers. A _term_ is one node's time with
 * one shard. Each question is safe to repeat. A node answers nothing if it does not know the kind, term or question.
 *
 * A shard moves in these steps:
 *
 * 1. The old term closes, and its actors begin to drain. A new message bounces, and waits in its sender's shard buffer
 *    until the end of step 3.
 * 2. The next owner asks all members for their `holdings`, until no other member has the shard.
 * 3. The new term asks for the `keys` of the old term, locks them, and then opens.
 * 4. The new term polls for the keys whose actors have ended (`ends`). A message for a locked key waits in the next
 *    actor's mailbox.
 * 5. A key is unlocked, and its factory gets the state from that reply. Messages wait in the mailbox until `started`
 *    has returned.
 * 6. The old term checks that its `states` are wanted, until all are acknowledged.
 *
 * A member has a shard while its term is open, and without a store also while its own placement assigns the shard to
 * it. Only `handover` carries states. With `exclusive` alone, the factory gets none, and the last step does not occur.
 *
 * With a store, the next owner needs the claim before it asks the members. The old owner releases it before the drain
 * has ended only if all other hosts have one of the options. Otherwise messages wait on the old owner, as in an
 * ordinary move.
 * @module
 */

/** Identifies a term to other nodes. */
export interface PeriodRef {
  readonly node: string;
  readonly id: string;
  /** The index of the shard. */
  readonly index: number;
}

/** A later term that asks for the states of a closed one. */
export interface Successor extends PeriodRef {
  /** With a store, the epoch of the last claim before its own under which the shard may have run. */
  readonly previousEpoch?: number | undefined;
}

/** Asks for a page of a closed term's list. `after` counts the entries that have arrived, and acknowledges them. */
export interface PageRequest {
  readonly id: string;
  readonly after: number;
  /** Set if the asker has the option `handover`. */
  readonly from?: Successor | undefined;
}

export type PeriodRequest =
  /** Which shards does the receiver hold, and which of its terms still drain? */
  | { readonly about: "holdings" }
  /** Which keys had an actor or a state when a term closed? */
  | { readonly about: "keys" } & PageRequest
  /** Which of those keys have no actor any more? The answer waits a moment for the first. */
  | { readonly about: "ends" } & PageRequest
  /** Does the receiver collect the states of the asker's closed term, or will it? */
  | { readonly about: "states"; readonly term: PeriodRef; readonly hasHeir: boolean };

/** The answer to each question. */
export interface PeriodResponses {
  readonly holdings: OwnedShards;
  readonly keys: { readonly entityIds: readonly string[]; readonly total: number; readonly isHeir: boolean };
  readonly ends: readonly EndedKey[];
  readonly states: boolean;
}

/** What a node has of a kind. */
export interface OwnedShards {
  /**
   * The indexes of the shards that the node holds: it has them open or, without a store, assigns them to itself. They
   * are not claims in a store, but the name is part of the wire format.
   */
  readonly claimed: readonly number[];
  readonly closed: readonly PeriodRef[];
  /** The node's latest claims in the store that it has released without opening their shards. */
  readonly unused: readonly { readonly index: number; readonly epoch: number }[];
  /** Whether the node still offers the kind. A host that is closing answers too. */
  readonly isOffered: boolean;
}

/** A key whose actors in a term have ended. Only the term's heir gets the encoded state. */
export interface EndedKey {
  readonly entityId: string;
  readonly state?: string | undefined;
}
