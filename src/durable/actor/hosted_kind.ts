/**
 * The configuration of a hosted kind of durable actor, and the migration of data that older code stored.
 * @module
 */

import { classNameOf } from "../../internal/incarnation.ts";
import { IDLE_TIMEOUT_MS } from "../limits.ts";
import type { EventRow, StateRow } from "../store/turn.ts";
import { type AnyDurable, applyEvent, stateOf } from "./durable_actor.ts";
import { stateFrom } from "./state.ts";

/** The fields of a state or an event, as older code has stored them. */
// deno-lint-ignore no-explicit-any -- What older code has stored has no type any more.
export type StoredFields = Record<string, any>;

/**
 * Converts stored states and events to a new shape. A migration applies once to data stored before it was added, and
 * never to later data.
 *
 * @example A renamed field and a renamed event
 * ```ts
 * import type { Migration } from "@cinema/cinema/durable";
 * import { assertEquals } from "@std/assert";
 *
 * const toCents: Migration = {
 *   state: ({ euros, ...rest }) => ({ ...rest, cents: euros * 100 }),
 *   events: { taken: ({ euros }) => ({ type: "withdrawn", cents: euros * 100 }) },
 * };
 * assertEquals(toCents.state?.({ euros: 5, owner: "ada" }), { cents: 500, owner: "ada" });
 * ```
 */
export interface Migration {
  /** Converts an old state to the new shape. */
  readonly state?: (state: StoredFields) => StoredFields;
  /** Converters by old event `type`. Each returns one new event, several, or none. */
  readonly events?: {
    readonly [type: string]: (fields: StoredFields) => MigratedEvent | readonly MigratedEvent[] | undefined;
  };
}

/** An event returned by a {@linkcode Migration}. */
export interface MigratedEvent extends StoredFields {
  /** The name of the method of the state. */
  readonly type: string;
}

/** How a kind of durable actor is run. */
export interface HostOptions {
  /**
   * Ms without a message after which an actor is unloaded from memory. Must be > 0; `Infinity` keeps it loaded.
   *
   * @default {120_000}
   */
  readonly idleTimeout?: number;
  /**
   * The migrations of the state and its events, oldest first. Only append to this list: the store may still have data
   * that needs the earlier entries.
   *
   * @default {[]}
   */
  readonly migrations?: readonly Migration[];
}

/** See the module. */
export class HostedKind {
  readonly name: string;
  readonly make: () => AnyDurable;
  /** The class name of its actors, for inspection. */
  readonly className: string;
  readonly idleTimeout: number;
  /** The initial state, which provides the class and the default fields. Must not be mutated. */
  readonly initial: object;
  /** How many of its actors are in memory. */
  loaded = 0;
  /**
   * For kinds whose timers cause work after the handler has returned: resolves when that work is stored. Until then the
   * timer counts towards `TIMERS_MAX`.
   */
  timerPassed: ((stream: string) => Promise<void> | undefined) | undefined;
  /** Whether its handlers return only plain data that nobody changes, so that replies need no check and no copy. */
  hasImmutableReplies = false;
  readonly #migrations: readonly Migration[];

  /** Makes one actor, to see that the factory works. */
  constructor(name: string, make: () => AnyDurable, options: HostOptions) {
    const { idleTimeout = IDLE_TIMEOUT_MS, migrations = [] } = options;
    this.name = name;
    this.make = make;
    this.idleTimeout = checkIdleTimeout(name, idleTimeout);
    this.#migrations = [...migrations];
    const made = make();
    this.className = classNameOf(made.constructor);
    this.initial = stateOf(made);
  }

  /** The version of newly stored data: the number of migrations. */
  get version(): number {
    return this.#migrations.length;
  }

  /** Decodes and migrates a state. Throws if it is unreadable. */
  readState({ text, version, missing }: StateRow): object {
    let fields = JSON.parse(text) as StoredFields;
    for (const { state } of this.#since(version)) if (state !== undefined) fields = state(fields);
    return stateFrom(fields, missing, this.initial);
  }

  /** Decodes and migrates an event, which may yield any number of events. */
  readEvent({ name, text, version }: Pick<EventRow, "name" | "text" | "version">): MigratedEvent[] {
    let events: MigratedEvent[] = [{ ...JSON.parse(text), type: name }];
    for (const { events: changes = {} } of this.#since(version)) {
      events = events.flatMap((event) => {
        const { type, ...fields } = event;
        return Object.hasOwn(changes, type) ? changes[type]!(fields) ?? [] : event;
      });
    }
    return events;
  }

  /** Applies a stored event to a state. */
  replay(state: object, row: Pick<EventRow, "name" | "text" | "version">): void {
    if (row.version === this.version) return applyEvent(state, row.name, JSON.parse(row.text));
    for (const { type, ...fields } of this.readEvent(row)) applyEvent(state, type, fields);
  }

  /** The migrations that data of this version needs. */
  #since(version: number): readonly Migration[] {
    if (version === this.version) return [];
    if (version < this.version) return this.#migrations.slice(version);
    throw new Error(`It was written by newer code: after ${version} migrations, and this code has ${this.version}`);
  }
}

/** Returns the idle timeout, or throws if it is invalid. */
export function checkIdleTimeout(kind: string, idleTimeout: number): number {
  if (typeof idleTimeout === "number" && idleTimeout > 0) return idleTimeout;
  throw new RangeError(`Cannot let "${kind}" rest after ${idleTimeout} ms: idleTimeout must be a number > 0`);
}
