/**
 * Tells apart the unnamed timers of one message type. The first is stored under its type, and each further one under
 * its type and a number, as in `release#2`. These names are a stored format.
 * @module
 */

import type { AnyMessage } from "../../../actor/message.ts";
import { TAGGED } from "../../../values/tags.ts";
import type { TimerRow } from "../../../store/turn.ts";
import { decode, hasTags, isFields } from "../../../keyed/value/storable.ts";

/** An index of the timers that are stored under a number, by their type and by their message. */
export class NumberedTimers {
  /** The highest number that a timer has had. */
  lastNumber = 0;
  readonly #namesByType: Map<string, Set<string>> = new Map();
  readonly #nameByContent: Map<string, string> = new Map();

  /** Adds a timer for which {@linkcode isNumbered} is true. */
  add({ name, text }: Pick<TimerRow, "name" | "text">): void {
    const type = typeInName(name);
    this.lastNumber = Math.max(this.lastNumber, Number(name.slice(type.length + 1)));
    this.#namesByType.set(type, (this.#namesByType.get(type) ?? new Set<string>()).add(name));
    this.#nameByContent.set(contentOf(text), name);
  }

  /** Removes a timer, if the index has it. */
  delete({ name, text }: TimerRow): void {
    if (!this.#namesByType.get(typeInName(name))?.delete(name)) return;
    const content = contentOf(text);
    if (this.#nameByContent.get(content) === name) this.#nameByContent.delete(content);
  }

  namesOf(type: string): Iterable<string> {
    return this.#namesByType.get(type) ?? [];
  }

  /** The name of the timer whose message has this {@linkcode contentOf}. */
  find(content: string): string | undefined {
    return this.#nameByContent.get(content);
  }
}

/** The stored name of a further unnamed timer. */
export function numberedName(type: string, number: number): string {
  return `${type}#${number}`;
}

/** Whether a timer is stored under a number. A given name, or a type, may end like one too. */
export function isNumbered({ name, text }: TimerRow): boolean {
  return name.includes("#") && decode<AnyMessage>(text).type === typeInName(name);
}

/** Returns a text that is the same for equal messages, whatever the order of their fields. */
export function contentOf(text: string): string {
  const sorted = (_: string, value: unknown): unknown =>
    isFields(value) ? Object.fromEntries(Object.entries(value).sort(([a], [b]) => a < b ? -1 : 1)) : value;
  return JSON.stringify(JSON.parse(hasTags(text) ? text.slice(TAGGED.length) : text, sorted));
}

function typeInName(name: string): string {
  return name.slice(0, name.lastIndexOf("#"));
}
