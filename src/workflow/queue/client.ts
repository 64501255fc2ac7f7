/**
 * The client side of the queue actor: sends it requests, and decodes its status.
 * @module
 */

import type { SendOptions } from "../../actor/addr.ts";
import { waitAtMost } from "../../base/waiting/delay.ts";
import { ignore } from "../../base/waiting/ignore.ts";
import { warn } from "../../base/log.ts";
import { OPERATION_TIMEOUT_MS, PAGE_ROWS } from "../../keyed/limits.ts";
import { METRICS_WAIT_MS } from "../limits.ts";
import { EntityAddress } from "../../keyed/entity_ref.ts";
import type { EntityRouter } from "../../durable/shard/entity_router.ts";
import type { OperationRoutes, Routes } from "../../keyed/routes.ts";
import { entityIdOf } from "../../keyed/entity_id.ts";
import { QUEUE_KIND, type QueueOperation, type StatusRequest, type StoredStatus } from "./messages.ts";
import type { Limits, QueueOverrides, QueueStatus } from "./options.ts";
import { limitNamesOf, limitText, shownOverrides } from "./overrides.ts";
import type { QueueMessage } from "./queue_actor.ts";

/** The options of a call that is about a whole queue, or about one of its groups. */
export type GroupOptions = SendOptions & { readonly group?: string | number };

/** The limits of a queue, as its status shows them. */
type ShownLimits = Pick<QueueStatus, keyof QueueOverrides>;

/** What an operator has set for a group. */
export type RuledGroup = Pick<QueueStatus["groups"][number], "name" | "overrides" | "isPaused" | "pausedUntil">;

/** The status of a queue, and what the observer and the metrics need beyond it. */
export interface QueueDetails {
  readonly status: QueueStatus;
  /** The limits that would be in force without overrides. */
  readonly hosted: ShownLimits;
  /** How many groups are paused. */
  readonly pausedGroups: number;
  /** How many groups have overrides. */
  readonly overriddenGroups: number;
  /** See {@linkcode StoredStatus.countAgeMs}. */
  readonly countAgeMs: number;
  /** Whether the kind has `queue.group`. It is absent unless this process hosts the kind with a queue. */
  readonly hasGroups?: boolean;
}

/** Sends this node's limits to a kind's queue, so that they also apply to workflows that are already waiting. */
export function configureQueue(router: Routes, kind: string, limits: Limits): void {
  askQueue(router, kind, { type: "configure", limits }, { timeout: Infinity }).then(
    (hiding) => warnOfHiddenLimits(kind, limits, shownOverrides(hiding ?? {})),
    ignore("The next start or end of a workflow brings the limits, too"),
  );
}

function warnOfHiddenLimits(kind: string, hosted: Limits, overrides: QueueOverrides): void {
  const names = limitNamesOf(overrides);
  if (names.length === 0) return;
  const listOf = (limits: Limits): string => names.map((name) => `${name} ${limitText(limits[name])}`).join(" and ");
  const removal = names.map((name) => `${name}: null`).join(", ");
  warn(
    "queue-overridden",
    kind,
    `The queue of "${kind}" is hosted with ${listOf(hosted)}, but keeps ${listOf(overrides)}, which limitQueue() ` +
      `has stored. To use what is hosted, call limitQueue(kind, { ${removal} })`,
  );
}

/** Reads a kind's queue, or one of its groups. Returns undefined if there is none. */
export async function queueDetails(
  router: OperationRoutes,
  kind: string,
  request: StatusRequest,
  options?: SendOptions,
): Promise<QueueDetails | undefined> {
  const operation: QueueOperation = { name: "queue.status", ...request };
  const { timeout = OPERATION_TIMEOUT_MS, signal } = options ?? {};
  const entityId = entityIdOf(QUEUE_KIND, kind);
  const stored = await router.operate(entityId, operation, { timeout, signal }) as StoredStatus | undefined;
  if (stored === undefined) return undefined;
  const { limits, overrides, hosted, ruleCounts, countAgeMs, ...metrics } = stored;
  const status: QueueStatus = {
    ...shownLimits(limits),
    ...overrides && { ...shownOverrides(overrides), overrides: shownOverrides(overrides) },
    ...metrics,
    groups: metrics.groups.map((one) => one.overrides ? { ...one, overrides: shownOverrides(one.overrides) } : one),
  };
  const { paused = 0, overridden = 0 } = ruleCounts ?? {};
  return { status, hosted: shownLimits(hosted), pausedGroups: paused, overriddenGroups: overridden, countAgeMs };
}

function shownLimits(limits: Limits): ShownLimits {
  const { limit = Infinity, groupLimit = Infinity, rate, groupRate, concurrency, groupConcurrency } = limits;
  return {
    limit,
    groupLimit,
    ...rate && { rate: { ...rate } },
    ...groupRate && { groupRate: { ...groupRate } },
    ...concurrency && { concurrency },
    ...groupConcurrency && { groupConcurrency },
  };
}

/** The status of a queue, and the name of its kind. */
export interface QueueView extends QueueStatus {
  readonly kind: string;
  /** The number of the queue's overridden limits, plus the number of its groups that have overrides. */
  readonly overrideCount: number;
}

/**
 * Returns the status of the queues whose actors run on this node, so that each is reported by only one node. Queues
 * whose store replies slowly are omitted, because the other metrics matter most when it is failing.
 */
export async function localQueues(router: EntityRouter): Promise<readonly QueueView[]> {
  const shards = router.shards.filter(({ kinds }) => kinds.has(QUEUE_KIND));
  if (shards.length === 0) return [];
  const found: QueueView[] = [];
  const request = { acceptsPart: true };
  const read = async (kind: string): Promise<void> => {
    const details = shards.some((shard) => shard.owns(kind)) ? await queueDetails(router, kind, request) : undefined;
    if (details === undefined) return;
    const { status, overriddenGroups } = details;
    found.push({ kind, ...status, overrideCount: limitNamesOf(status.overrides ?? {}).length + overriddenGroups });
  };
  const reading = router.keys(QUEUE_KIND, { prefix: "", after: undefined, limit: PAGE_ROWS })
    .then((kinds) => Promise.allSettled(kinds.map(read)), ignore("A store reports its own trouble"));
  await waitAtMost(shards[0]!.clock, METRICS_WAIT_MS, reading);
  return [...found];
}

/** Sends a request to a kind's queue. The reply to an operator's request is undefined if there never was a queue. */
export function askQueue(
  routes: Routes,
  kind: string,
  request: QueueMessage,
  options?: GroupOptions & { readonly until?: unknown },
): Promise<unknown> {
  const { group: _group, until: _until, ...sendOptions } = options ?? {};
  return EntityAddress.of<never>(routes, entityIdOf(QUEUE_KIND, kind)).send(request as never, sendOptions);
}
