/**
 * Migrates the messages of timers and tells that older code has stored.
 * @module
 */

import type { AnyMessage } from "../../../actor/message.ts";
import { type TimerRow, UNKNOWN_VERSION } from "../../../store/turn.ts";
import { decode, hasTags, uncheckedText } from "../../../keyed/value/storable.ts";
import { checkVersion, migrateMessage, type Migration } from "./migration.ts";

/** Applies a kind's message migrations to its stored timers and tells. */
export class StoredMessages {
  /**
   * The version of a message that is stored now. Later migrations without `messages` are not counted, so that nodes
   * which lack only those can read it.
   */
  readonly version: number;
  readonly #migrations: readonly Migration[];

  constructor(migrations: readonly Migration[]) {
    this.#migrations = migrations;
    this.version = migrations.findLastIndex(({ messages }) => messages !== undefined) + 1;
  }

  /**
   * The message in the shape that the current code expects; undefined if a migration drops it. Throws if it cannot be
   * read.
   */
  read(stored: AnyMessage, version: number): AnyMessage | undefined {
    if (version === this.version || version === UNKNOWN_VERSION) return stored;
    checkVersion(version, this.#migrations);
    let message: AnyMessage | undefined = stored;
    for (let index = version; index < this.version && message !== undefined; index++) {
      message = migrateMessage(this.#migrations[index]!, message, index);
    }
    return message;
  }

  /** The index of the last migration that converts messages of a type, or -1. */
  lastConverterOf(type: string): number {
    return this.#migrations.findLastIndex(({ messages = {} }) => Object.hasOwn(messages, type));
  }

  /**
   * Migrates the timers of an actor. Returns the changes to store, in the form of `Turn.timers`. A timer's name
   * contains its message type, so a timer whose type changes is renamed. Otherwise `cancelLater` would not find it.
   */
  readTimers(timers: readonly TimerRow[]): Map<string, TimerRow | undefined> | undefined {
    const migrated: [old: TimerRow, renamed: TimerRow | undefined][] = [];
    for (const timer of timers) {
      // Timers with type tags are decoded even if current, so that an unreadable one fails the actor's load.
      if ((timer.version ?? 0) === this.version && !hasTags(timer.text)) continue;
      const stored: AnyMessage = decode(timer.text);
      const message = this.read(stored, timer.version ?? 0);
      if (message === stored) continue;
      const suffix = timer.name.slice(stored.type.length);
      const { version } = this;
      migrated.push([
        timer,
        message && { ...timer, name: message.type + suffix, text: uncheckedText(message), version },
      ]);
    }
    if (migrated.length === 0) return undefined;
    const changes = new Map<string, TimerRow | undefined>(migrated.map(([{ name }]) => [name, undefined]));
    const usedNames = new Set(timers.map(({ name }) => name).filter((name) => !changes.has(name)));
    for (const [old, timer] of migrated) {
      if (timer === undefined) continue;
      if (usedNames.has(timer.name)) {
        throw new Error(`A migration turns the timer "${old.name}" into "${timer.name}", which the actor has already`);
      }
      usedNames.add(timer.name);
      changes.set(timer.name, timer);
    }
    return changes;
  }
}
