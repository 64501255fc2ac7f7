/**
 * The operational events of durable actors, workflows and stores.
 * @module
 */

import { keyOf, kindOf } from "./entity_id.ts";

/**
 * An operational event from {@linkcode Entities.events}, distinguished by `kind`:
 *
 * - `"committed"`: the store has confirmed a commit of `turns` turns;
 * - `"not-stored"`: a commit failed with `error`. If `isRetried` is `false`, its senders got a
 *   {@linkcode NotStoredError};
 * - `"delivery-failed"`: a one-way message failed with `error`, was rejected, or is for a kind that no node hosts. It
 *   came from a timer, `ctx.tell`, or `doSend` or `trySend`. If `isRetried` is `false`, it was dropped. With the source
 *   `"receive"`, a workflow has ended without receiving it;
 * - `"scan-failed"`: the store could not be searched for `what`. The scan will be retried;
 * - `"unreadable"`: the part `what` of an actor's data cannot be read. A snapshot is skipped, a rebuild after a
 *   compaction is left out, a field or collection that seems renamed keeps its old name, a field of the state whose
 *   type has changed keeps its value, and a tell whose version is unknown is delivered without migration; otherwise the
 *   actor is held until compatible code is deployed;
 * - `"slow"`: an actor has a large state, or a handler that loads row after row. With the cause `"rerun"`, a
 *   synchronous handler that may run again sends messages, or reads other rows in each run. With `"unawaited"`, work of
 *   an async handler has used the state or a row after its turn. With `"stale-field"`, a field of the actor refers to a
 *   state that was replaced, or the fields were reset to prevent that. `advice` says what to do. It is emitted once for
 *   each kind or handler, and is also logged;
 * - `"projection-failed"`: the projection `name` failed with `error` on the event `id`, which will be retried. If the
 *   store failed instead, `id` is the last processed event. Also emitted once for a batch that takes five minutes, and
 *   for each node that keeps `caughtUp()` waiting because it has not started the projection;
 * - `"projection-incomplete"`: the new projection `name` cannot get the early events of `actors` actors of the kind
 *   `entity`, because they were compacted. It continues with the remaining events;
 * - `"follow-failed"`: this node has failed for 15 s to follow the actor `key`, and others of its shard, most recently
 *   with `error`. Their readers wait, and it keeps trying;
 * - `"step-failed"`: a workflow's step, or its undo, has failed `tries` times, the last with `error`. The first two
 *   failures are not reported. It also reports an attempt that keeps running long after it was aborted, and a failed
 *   message that the step did not await;
 * - `"step-repeated"`: a step with `tries: 1` was running or waiting to begin at a restart, so may have run twice;
 * - `"undone"`: a workflow has ended without a result, and `error` is what its `result()` throws. The `cause` is
 *   `"cancelled"` also if it was terminated, replaced or skipped. Its node emits it once the end is stored, so a crash
 *   at that moment loses it. A delayed run that a newer start replaces emits no event. `step` is the `failedStep` of
 *   its history;
 * - `"held"`: a workflow cannot continue without a code fix or manual intervention. `step` names the step at fault, if
 *   any, and the `cause` of `error` is what the code has thrown;
 * - `"warning"`: the code of a workflow runs, but may not do what was meant; `text` says why, and what to change. Most
 *   warnings are emitted once for each kind and process;
 * - `"schedule-skipped"`: the schedule `name` skips `count` scheduled times, the first at `from` and the last at `to`.
 *   Its `reason` is that a run was `"busy"`, that they were `"missed"`, or that they were `"replaced"` while they
 *   waited;
 * - `"schedule-failed"`: the run `key` of the schedule `name` was undone for a `reason`;
 * - `"key-reused"`: a durable actor, or the workflow `by`, has started or called a key that does not run again, and
 *   `reason` says why that looks like a mistake;
 * - `"repaired"`: an operator has made a repair, in code or through the observer. `action` names it, as in `"pause"`,
 *   and `details` has its arguments apart from stored data. For a projection or a schedule, `key` is its name. The
 *   observer also reports its actions `"start"`, `"send"`, `"backfill"` and `"export"` this way;
 * - `"gateway-failed"`: a gateway could not `action` for a client, which was told only the outcome. `entity` and `key`
 *   are empty if it did not get that far;
 * - `"shard-taken"`: this node now owns the shard `shard` of the kind `entity`;
 * - `"shard-given-up"`: this node has released the shard for the node `to`; undefined if no node can take it now;
 * - `"shard-lost"`: another node took the shard, or the store was unreachable or has restarted; see `error`. Messages
 *   whose turns were not stored go to the next owner, unless their async handler had begun;
 * - `"changes-lost"`: the store no longer has changes that this node had acknowledged in `shards`, as after a failover
 *   to an asynchronous replica. The actors continue from the earlier state;
 * - `"strangers"`: `nodes` use the store but are not members of this cluster, so their actors are unreachable. Each
 *   cluster needs its own schema. With `hasSameId`, another process has this node's id, which is the one in `nodes`;
 * - `"store-silent"`: a shared store does not respond; see `error`. Pending work keeps waiting;
 * - `"store-answers"`: the store responds again;
 * - `"closed"`: nothing can be stored any more, because of `error`.
 */
export type DurableEvent =
  | { readonly kind: "committed"; readonly turns: number }
  | { readonly kind: "not-stored"; readonly isRetried: boolean; readonly error: unknown }
  | {
    readonly kind: "delivery-failed";
    readonly entity: string;
    readonly key: string;
    readonly source: "timer" | "tell" | "doSend" | "receive";
    readonly messageType: string;
    /** The id of the actor or workflow that has sent a tell to a workflow. */
    readonly sender?: string;
    readonly tries: number;
    readonly isRetried: boolean;
    readonly error: unknown;
  }
  | {
    readonly kind: "scan-failed";
    readonly what: "timers" | "tells" | "jobs" | "expired data";
    readonly error: unknown;
  }
  | {
    readonly kind: "unreadable";
    readonly entity: string;
    readonly key: string;
    readonly what: string;
    readonly error: unknown;
  }
  | {
    readonly kind: "slow";
    readonly entity: string;
    readonly key: string;
    readonly cause: "large-state" | "many-loads" | "rerun" | "unawaited" | "stale-field";
    readonly advice: string;
  }
  | { readonly kind: "projection-failed"; readonly name: string; readonly id: number; readonly error: unknown }
  | { readonly kind: "projection-incomplete"; readonly name: string; readonly entity: string; readonly actors: number }
  | { readonly kind: "follow-failed"; readonly entity: string; readonly key: string; readonly error: unknown }
  | {
    readonly kind: "step-failed";
    readonly workflow: string;
    readonly key: string;
    readonly step: string;
    readonly isUndo: boolean;
    readonly tries: number;
    readonly error: unknown;
  }
  | { readonly kind: "step-repeated"; readonly workflow: string; readonly key: string; readonly step: string }
  | {
    readonly kind: "undone";
    readonly workflow: string;
    readonly key: string;
    readonly cause: "failed" | "timeout" | "cancelled";
    readonly step?: string;
    readonly error: Error;
  }
  | {
    readonly kind: "held";
    readonly workflow: string;
    readonly key: string;
    readonly step?: string;
    readonly error: Error;
  }
  | { readonly kind: "warning"; readonly workflow: string; readonly key: string; readonly text: string }
  | {
    readonly kind: "schedule-skipped";
    readonly workflow: string;
    readonly name: string;
    readonly reason: "busy" | "missed" | "replaced";
    readonly from: number;
    readonly to: number;
    readonly count: number;
  }
  | {
    readonly kind: "schedule-failed";
    readonly workflow: string;
    readonly name: string;
    readonly key: string;
    readonly reason: string;
  }
  | {
    readonly kind: "key-reused";
    readonly workflow: string;
    readonly key: string;
    readonly by?: { readonly kind: string; readonly key: string };
    readonly reason: string;
  }
  | {
    readonly kind: "repaired";
    readonly action: string;
    readonly entity: string;
    readonly key: string;
    readonly details: Readonly<Record<string, string | number>>;
  }
  | {
    readonly kind: "gateway-failed";
    readonly entity: string;
    readonly key: string;
    readonly action: string;
    readonly error: unknown;
  }
  | { readonly kind: "shard-taken"; readonly entity: string; readonly shard: number }
  | {
    readonly kind: "shard-given-up";
    readonly entity: string;
    readonly shard: number;
    readonly to: string | undefined;
  }
  | { readonly kind: "shard-lost"; readonly entity: string; readonly shard: number; readonly error: unknown }
  | { readonly kind: "changes-lost"; readonly shards: readonly { readonly entity: string; readonly shard: number }[] }
  | { readonly kind: "strangers"; readonly nodes: readonly string[]; readonly hasSameId?: true }
  | { readonly kind: "store-silent"; readonly error: unknown }
  | { readonly kind: "store-answers" }
  | { readonly kind: "closed"; readonly error: unknown };

/** The `"warning"` events that are only advisory. They go to the log, and are not reported as failures. */
export const advisoryWarnings: WeakSet<DurableEvent> = new WeakSet();

/** The event of a message that has failed and has no caller. */
export type DeliveryFailed = Extract<DurableEvent, { kind: "delivery-failed" }>;

/** The event for a message to `entityId` that has failed. */
export function deliveryFailed(
  entityId: string,
  about: Omit<DeliveryFailed, "kind" | "entity" | "key">,
): DeliveryFailed {
  return { kind: "delivery-failed", entity: kindOf(entityId), key: keyOf(entityId), ...about };
}

/** A failure that might not reach any caller, and so must be reported. */
export interface Failure {
  /** The source of the failure: an actor, a workflow, `~projection/<name>` or `~store/<part>`. */
  readonly entityId: string;
  /** A description of the failure, for the log. */
  readonly text: string;
  readonly cause: unknown;
  /** What the log says of the source, if that has not failed itself. */
  readonly what?: string;
  /** Advice that is appended after the message of the cause. */
  readonly remedy?: string;
}
