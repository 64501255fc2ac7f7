/**
 * How this process runs a kind of durable actor, and how what older code has stored becomes what today's code knows.
 * @module
 */

import { classNameOf } from "../internal/incarnation.ts";
import { type AnyDurable, applyEvent, stateOf } from "./durable_actor.ts";
import { IDLE_TIMEOUT_MS } from "./limits.ts";
import { stateFrom } from "./state.ts";
import type { EventRow, StateRow } from "./turn.ts";

/** The fields of a state or an event, as older code has stored them. */
// deno-lint-ignore no-explicit-any -- What older code has stored has no type any more.
export type StoredFields = Record<string, any>;

/**
 * One change of what is stored: how a state or events of before become those of after. Each is applied once to what was
 * stored before it was there, and to nothing that is stored later.
 *
 * @example A renamed field, and an event that is called otherwise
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
  /** Gives the state of after for one of before. */
  readonly state?: (state: StoredFields) => StoredFields;
  /** By the `type` that an event had: gives the event of after, or several, or none. */
  readonly events?: {
    readonly [type: string]: (fields: StoredFields) => MigratedEvent | readonly MigratedEvent[] | undefined;
  };
}

/** An event as a {@linkcode Migration} gives it. */
export interface MigratedEvent extends StoredFields {
  /** The name of the method of the state. */
  readonly type: string;
}

/** How a kind of durable actor is run. */
export interface HostOptions {
  /**
   * Ms without a message after which an actor rests: it is in the store then, and no longer in memory. `Infinity` keeps
   * it. It must be > 0.
   *
   * @default {120_000}
   */
  readonly idleTimeout?: number;
  /**
   * What became of the state and of its events in the course of time, the oldest change first. Append to it; what
   * stands in it stays, since somebody may still have what it changes.
   *
   * @default {[]}
   */
  readonly migrations?: readonly Migration[];
}

/** See the module. */
export class HostedKind {
  readonly name: string;
  readonly make: () => AnyDurable;
  /** The name of the class of its actors, for those who look at them. */
  readonly className: string;
  readonly idleTimeout: number;
  /** The state of a new actor: what its class is, and which fields it has. Never to be changed. */
  readonly initial: object;
  /** How many of its actors are in memory. */
  loaded = 0;
  /**
   * Resolves when what the timer of an actor has led to is stored, where that is not done with its message. So many
   * timers are begun at a time.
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

  /** The number of its migrations: what is stored now has seen them all. */
  get version(): number {
    return this.#migrations.length;
  }

  /** Reads a state. What it throws is the reason why the state cannot be read. */
  readState({ text, version, missing }: StateRow): object {
    let fields = JSON.parse(text) as StoredFields;
    for (const { state } of this.#since(version)) if (state !== undefined) fields = state(fields);
    return stateFrom(fields, missing, this.initial);
  }

  /** Reads an event: usually it is one. */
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

  /** Changes a state by an event. */
  replay(state: object, row: Pick<EventRow, "name" | "text" | "version">): void {
    if (row.version === this.version) return applyEvent(state, row.name, JSON.parse(row.text));
    for (const { type, ...fields } of this.readEvent(row)) applyEvent(state, type, fields);
  }

  /** The migrations that something has not seen. */
  #since(version: number): readonly Migration[] {
    if (version === this.version) return [];
    if (version < this.version) return this.#migrations.slice(version);
    throw new Error(`It was written by newer code: after ${version} migrations, and this code has ${this.version}`);
  }
}

/** Gives a time without messages back, and throws where it is none. */
export function checkIdleTimeout(kind: string, idleTimeout: number): number {
  if (typeof idleTimeout === "number" && idleTimeout > 0) return idleTimeout;
  throw new RangeError(`Cannot let "${kind}" rest after ${idleTimeout} ms: idleTimeout must be a number > 0`);
}
