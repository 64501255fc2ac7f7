/**
 * What a gateway and the observer need of `Entities` besides its public methods.
 * @module
 */

import type { Clock } from "../../clock.ts";
import { ignore } from "../../internal/waiting/ignore.ts";
import type { LogRecord } from "../../log_record.ts";
import { runtimeOf } from "../../system.ts";
import type { DurableEvent } from "../common/events.ts";
import type { OperationRoutes } from "../host/routes.ts";
import type { Relay } from "../sharding/relay.ts";
import { type Backend, backendOf } from "../store/store.ts";
import type { CoreRoutes } from "./routes.ts";

/** The parts of open entities that the layers above may use. */
export interface EntitiesInternals {
  readonly clock: Clock;
  /** Reaches the owner of an actor. */
  readonly routes: OperationRoutes;
  /** The store's time, in ms since 1970. */
  now(): number;
  /** Whether they were closed, or have lost their store for good. */
  isClosed(): boolean;
  /** Calls `closed` once they have closed, or a hot reload has replaced them. */
  readonly onClose: (closed: () => void) => Disposable;
  /** Whether their node has lost the store and the other nodes, for now. */
  isCutOff(): boolean;
  /** Reaches what gateways keep in memory, on any node. */
  relay(): Relay;
  /** See `Backend.keyBytesMax`; `Infinity` if the store has no such limit. */
  keyBytesMax(): number;
  /** See `Backend.canStoreTimer`. */
  canStoreTimer(stream: string, name: string): Promise<boolean>;
  /** Reports an event, as `EventReporter.emit` does. */
  emit(event: DurableEvent): void;
  /** Logs a record, or counts it as a repeat. */
  log(record: LogRecord): void;
}

const internals: WeakMap<object, EntitiesInternals> = new WeakMap();

/** Registers the internals of an `Entities`. */
export function setInternals(entities: object, routes: CoreRoutes): void {
  const backend = (): Backend | undefined => routes.core.store && backendOf(routes.core.store);
  internals.set(entities, {
    clock: routes.own.system.clock,
    routes: routes.actors,
    now: () => routes.core.home.now(),
    isClosed: () => !routes.isBetween && routes.core.isClosed,
    onClose: (closed) =>
      routes.lasting.reporter.events.listenForTroubles({ heard: ignore("Only the end matters"), closed }),
    isCutOff: () => !routes.isBetween && routes.core.home.isCutOff === true,
    relay: () => routes.core.relay,
    keyBytesMax: () => backend()?.keyBytesMax ?? Infinity,
    canStoreTimer: async (stream, name) => await backend()?.canStoreTimer?.(stream, name) ?? true,
    emit: (event) => routes.core.emit(event),
    log: (record) => runtimeOf(routes.core.system).reports.log(record),
  });
}

/** The parts of entities; undefined for any other value. */
export function internalsOf(entities: object): EntitiesInternals | undefined {
  return internals.get(entities);
}
