/**
 * How a process configures and reads queues.
 * @module
 */

import type { SendOptions } from "../../addr.ts";
import { ignore } from "../../internal/ignore.ts";
import { KeyedRef } from "../entity_ref.ts";
import type { EntitiesHome } from "../host/home.ts";
import { PAGE_ROWS } from "../limits.ts";
import { streamOf } from "../store/turn.ts";
import { QUEUE_KIND, type QueueMessage, type StoredStatus } from "./messages.ts";
import type { Limits, QueueStatus } from "./options.ts";

/** Tells the queue of a kind the limits of this node, so that they also apply to the workflows that wait already. */
export function configureQueue(home: EntitiesHome, kind: string, limits: Limits): void {
  send(home, kind, { type: "configure", limits }, { timeout: Infinity })
    .catch(ignore("The next start or end of a workflow brings the limits, too"));
}

/** The status of the queue of a kind; undefined if it never had one. */
export async function queueStatus(
  home: EntitiesHome,
  kind: string,
  options?: SendOptions,
): Promise<QueueStatus | undefined> {
  const status = await send(home, kind, { type: "look" }, options) as StoredStatus | undefined;
  if (status === undefined) return undefined;
  const { limits: { limit = Infinity, groupLimit = Infinity, rate }, ...figures } = status;
  return { limit, groupLimit, ...rate && { rate: { ...rate } }, ...figures };
}

/** The queues whose actors are on this node, so that one node reports each. Those that do not answer are left out. */
export async function localQueues(home: EntitiesHome): Promise<(QueueStatus & { readonly kind: string })[]> {
  const shards = home.shards.filter(({ kinds }) => kinds.has(QUEUE_KIND));
  if (shards.length === 0) return [];
  const kinds = await home.keys(QUEUE_KIND, { prefix: "", after: undefined, limit: PAGE_ROWS });
  const statuses = kinds.filter((kind) => shards.some((shard) => shard.owns(kind))).map(async (kind) => {
    const status = await queueStatus(home, kind).catch(ignore("The store's trouble is reported by itself"));
    return status === undefined ? [] : [{ kind, ...status }];
  });
  return (await Promise.all(statuses)).flat();
}

function send(home: EntitiesHome, kind: string, message: QueueMessage, options?: SendOptions): Promise<unknown> {
  return KeyedRef.of<never>(home, streamOf(QUEUE_KIND, kind)).send(message as never, options);
}
