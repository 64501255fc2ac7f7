/**
 * The requests that an inspector sends to a shard. They are sent as JSON, like workflow operations.
 * @module
 */

import { timerName } from "../../store/turn.ts";
import type { TellId } from "../../keyed/tell_id.ts";

/** The read requests of an inspector. `after` is the `next` cursor of the previous page. */
type InspectorRead =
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
  /** Lists pending tells. Tells are stored with their sender, so this request goes to a sender's shard. */
  | { readonly part: "tells"; readonly target: string; readonly after: TellId | undefined };

/** The read request for one part of an actor, such as `"state"` or `"timers"`. */
export type RepairRead<P extends InspectorRead["part"]> = Extract<InspectorRead, { part: P }>;

/** An operation on a durable actor. */
export type ActorOperation =
  | ({ readonly name: "inspect" } & InspectorRead)
  | { readonly name: "deliverNow" | "drop"; readonly target: string; readonly id: DeliveryId };

/** One page of a list, possibly empty. `next` is the cursor for the next page, or undefined on the last. */
export interface RepairPage<T, C> {
  readonly items: readonly T[];
  readonly next: C | undefined;
}

/** Identifies a pending delivery to an actor. `shard` is empty in a single-process store. */
export type DeliveryId =
  | { readonly source: "timer"; readonly dueAt: number; readonly name: string }
  | { readonly source: "projection"; readonly id: number; readonly name: string }
  | { readonly source: "tell"; readonly position: number; readonly n: number; readonly shard: string };

/** Formats a delivery id as the string that users see. */
export function formatDeliveryId(id: DeliveryId): string {
  if (id.source === "tell") return `tell:${id.position}.${id.n}:${id.shard}`;
  return `${id.source}:${id.source === "timer" ? id.dueAt : id.id}:${id.name}`;
}

/**
 * The inverse of {@linkcode formatDeliveryId}.
 *
 * @throws {TypeError} If the text is no such id.
 */
export function parseDeliveryId(text: string): DeliveryId {
  const [, source, number, name] = /^(timer|projection):(\d{1,16}):(.*)$/s.exec(text) ?? [];
  if (source === "timer") return { source, dueAt: Number(number), name: name! };
  if (source === "projection") return { source, id: Number(number), name: name! };
  const [, position, n, shard] = /^tell:(\d{1,15})\.(\d{1,9}):([^/]+\/\d+|)$/.exec(text) ?? [];
  if (shard !== undefined) return { source: "tell", position: Number(position), n: Number(n), shard };
  throw new TypeError(`Cannot use ${JSON.stringify(text)} as the id of a delivery: pass one that pending() has listed`);
}

/** The name that a timer was given, from its id and its message's type. Undefined for any other delivery. */
export function timerNameOf(text: string, type: string): string | undefined {
  const id = parseDeliveryId(text);
  const lead = timerName(type, "");
  return id.source === "timer" && id.name.startsWith(lead) ? id.name.slice(lead.length) : undefined;
}
