/**
 * The items of topics, and their texts. A _channel_ is one key of one topic.
 * @module
 */

import { checkKey } from "../keyed/kind.ts";
import { textOfValue } from "../values/encode.ts";
import { ValueError, ValueTooLongError } from "../values/value_error.ts";
import { ITEM_LENGTH_MAX } from "./limits.ts";

/**
 * An item of {@linkcode Entities.subscribe}. A `"reset"` comes first, and again whenever values may have been missed.
 * After a reset, read the current state.
 *
 * @typeParam T The values.
 */
export type Published<T> = { readonly kind: "value"; readonly value: T } | { readonly kind: "reset" };

/** What the engine needs of a `Topic`. */
export interface NamedTopic {
  readonly name: string;
}

/** A value that is ready to be sent. */
export interface TopicItem {
  readonly topic: NamedTopic;
  readonly key: string;
  /** The text of `{ value }`. With an empty one, the readers of the key get a reset. */
  readonly text: string;
}

const ENCODING = { lengthMax: ITEM_LENGTH_MAX };

/** The name of a channel. That of a topic has no slash. */
export function channelOf(topic: NamedTopic, key: string): string {
  return `${topic.name}/${key}`;
}

/** Checks and encodes a value. That happens even if nobody reads it, so that an error does not depend on readers. */
export function itemOf(topic: NamedTopic, key: string, value: unknown): TopicItem {
  checkKey(key);
  try {
    // The value is a field, because the outermost object of a text may be a message of any class.
    const text = textOfValue({ value }, ENCODING)!;
    if (text.length > ITEM_LENGTH_MAX) throw new ValueTooLongError(text.length, ITEM_LENGTH_MAX);
    return { topic, key, text };
  } catch (error) {
    if (error instanceof ValueTooLongError) {
      const size = `${error.length} characters`;
      throw new RangeError(`Cannot publish ${size} to "${topic.name}": the limit is ${ITEM_LENGTH_MAX}`);
    }
    if (!(error instanceof ValueError)) throw error;
    const remedy = "use plain data, a built-in type such as Date or Map, or a class that is passed to registerClass()";
    throw new TypeError(`Cannot publish to "${topic.name}": ${error.message}; ${remedy}`);
  }
}
