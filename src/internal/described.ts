/**
 * Display names for actors whose class and number would say nothing, such as a durable actor's kind and key. They are
 * stored in the spawn options, so that other actors need no extra fields.
 * @module
 */

/** The last part of its id, in place of its class and number. Unlike a name it may have any characters. */
export const LABEL: unique symbol = Symbol("label");

/** Shown instead of the actor's class name. */
export const CLASS_NAME: unique symbol = Symbol("class name");

/** Internal spawn options that set the display names. */
export interface Described {
  readonly [LABEL]?: string;
  readonly [CLASS_NAME]?: string;
}
