/**
 * What an inspector asks of a shard. It travels as JSON, like the operations on workflows.
 * @module
 */

import type { TellId } from "../store/turn.ts";

/** A read. `after` is the `next` of the page before. */
type Reads =
  | {
    readonly part: "state";
    readonly path: readonly string[];
    readonly from: number;
    readonly maxLength: number | undefined;
  }
  | { readonly part: "events"; readonly after: number | undefined; readonly limit: number }
  | { readonly part: "rows"; readonly collection: string; readonly after: string | undefined; readonly limit: number }
  | {
    readonly part: "timers";
    readonly after: { readonly name: string; readonly dueAt: number } | undefined;
    readonly limit: number;
  }
  /** It goes to a shard that has sent tells to `target`. */
  | { readonly part: "tells"; readonly target: string; readonly after: TellId | undefined };

/** The read of this part. */
export type RepairRead<P extends Reads["part"]> = Extract<Reads, { part: P }>;

/** An operation on a durable actor. */
export type ActorOperation =
  | ({ readonly name: "inspect" } & Reads)
  | { readonly name: "deliverNow" | "drop"; readonly target: string; readonly id: DeliveryId };

/** A part of a list, which may be empty. There is more if it has a `next`. */
export interface RepairPage<T, C> {
  readonly items: readonly T[];
  readonly next: C | undefined;
}

/** Identifies a delivery among those to its actor. The `shard` of a store for one process is empty. */
export type DeliveryId =
  | { readonly source: "timer"; readonly dueAt: number; readonly name: string }
  | { readonly source: "projection"; readonly id: number; readonly name: string }
  | { readonly source: "tell"; readonly position: number; readonly n: number; readonly shard: string };

/** The id as users get it. */
export function textOfId(id: DeliveryId): string {
  if (id.source === "tell") return `tell:${id.position}.${id.n}:${id.shard}`;
  return `${id.source}:${id.source === "timer" ? id.dueAt : id.id}:${id.name}`;
}

/**
 * The inverse of {@linkcode textOfId}.
 *
 * @throws {TypeError} If the text is no such id.
 */
export function idFrom(text: string): DeliveryId {
  const [, source, number, name] = /^(timer|projection):(\d{1,16}):(.*)$/s.exec(text) ?? [];
  if (source === "timer") return { source, dueAt: Number(number), name: name! };
  if (source === "projection") return { source, id: Number(number), name: name! };
  const [, position, n, shard] = /^tell:(\d{1,15})\.(\d{1,9}):([^/]+\/\d+|)$/.exec(text) ?? [];
  if (shard !== undefined) return { source: "tell", position: Number(position), n: Number(n), shard };
  throw new TypeError(`Cannot use ${JSON.stringify(text)} as the id of a delivery: pass one that pending() has listed`);
}
