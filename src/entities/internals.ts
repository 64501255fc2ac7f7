/**
 * The internal API of `Entities` that gateways and the observer use.
 * @module
 */

import type { Clock } from "../base/clock.ts";
import { ignore } from "../base/waiting/ignore.ts";
import type { LogRecord } from "../base/log_record.ts";
import { runtimeOf } from "../actor/system.ts";
import type { DurableEvent } from "../keyed/events.ts";
import type { OperationRoutes } from "../keyed/routes.ts";
import type { Relay } from "../durable/relay.ts";
import { type Backend, backendOf } from "../store/store.ts";
import { topicEngineOf } from "../topics/carried_engine.ts";
import type { TopicKey, TopicSubscription } from "../topics/subscription.ts";
import type { CoreRoutes } from "./routes.ts";

/** The internals of an open `Entities` that higher layers may use. */
export interface EntitiesInternals {
  readonly clock: Clock;
  /** Routes operations to the node that owns an actor. */
  readonly routes: OperationRoutes;
  /** Returns the store's time in Unix milliseconds. */
  now(): number;
  /** Whether the entities were closed, or have permanently lost their store. */
  isClosed(): boolean;
  /** Calls `closed` once the entities have closed, or a hot reload has replaced them. */
  readonly onClose: (closed: () => void) => Disposable;
  /** Whether this node can currently reach neither the store nor the other nodes. */
  isCutOff(): boolean;
  /** Returns the relay that routes requests to the in-memory connections of gateways on any node. */
  relay(): Relay;
  /** The store's size limit for an indexed key, or `Infinity` if it has none; see `Backend.keyBytesMax`. */
  keyBytesMax(): number;
  /** Whether an actor's name and a timer's name fit into the store's indexes; see `Backend.canStoreTimer`. */
  canStoreTimer(entityId: string, name: string): Promise<boolean>;
  /** Subscribes to a topic's key. `wake` is called when the subscription may have more to take. */
  subscribe(target: TopicKey, wake: () => void): TopicSubscription;
  /** Reports an event, as `EventReporter.emit` does. */
  emit(event: DurableEvent): void;
  /** Logs a record, or counts it as a repeat from its `origin`. */
  log(record: LogRecord, origin?: string): void;
}

const internals: WeakMap<object, EntitiesInternals> = new WeakMap();

export function setInternals(entities: object, routes: CoreRoutes): void {
  const backend = (): Backend | undefined => routes.core.store && backendOf(routes.core.store);
  internals.set(entities, {
    clock: routes.own.system.clock,
    routes: routes.actors,
    now: () => routes.core.now(),
    isClosed: () => !routes.isBetween && routes.core.isClosed,
    onClose: (closed) =>
      routes.lasting.reporter.events.listenForTroubles({ heard: ignore("Only the end matters"), closed }),
    isCutOff: () => !routes.isBetween && routes.core.durable?.isCutOff === true,
    relay: () => routes.core.relay,
    keyBytesMax: () => backend()?.keyBytesMax ?? Infinity,
    canStoreTimer: async (entityId, name) => await backend()?.canStoreTimer?.(entityId, name) ?? true,
    subscribe: (target, wake) => new (topicEngineOf(target.topic).Subscription)(routes, target, wake),
    emit: (event) => routes.core.emit(event),
    log: (record, origin) => runtimeOf(routes.core.system).reports.log(record, origin),
  });
}

/** Returns the internals of an `Entities`, or undefined for any other object. */
export function internalsOf(entities: object): EntitiesInternals | undefined {
  return internals.get(entities);
}
