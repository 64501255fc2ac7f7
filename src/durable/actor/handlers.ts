/**
 * Finds and calls the handlers and hooks of a user's durable actor.
 * @module
 */

import { callMethod, takesFields } from "../../internal/dispatch.ts";
import type { AnyMessage } from "../../message.ts";
import {
  type AnyDurable,
  beginTurn,
  checkSynchronous,
  type DurableContext,
  type PersistedEvent,
} from "./durable_actor.ts";

/** What no message may ever call. */
const RESERVED: ReadonlySet<string> = new Set([
  "started",
  "stopped",
  "terminated",
  "state",
  "persist",
  ...Object.getOwnPropertyNames(Object.prototype),
]);

/** A method of the user's class, or a field that is a function. */
function methodOf(actor: AnyDurable, name: string): ((...args: unknown[]) => unknown) | undefined {
  const member = actor[name as keyof AnyDurable] as unknown;
  return typeof member === "function" ? member as () => unknown : undefined;
}

/** Whether an actor has a handler for a message. */
export function isHandled(actor: AnyDurable, { type }: AnyMessage): boolean {
  return !RESERVED.has(type) && methodOf(actor, type) !== undefined;
}

/** Throws if an actor has a hook of ordinary actors that a durable one cannot have. */
export function checkHooks(kind: string, actor: AnyDurable): void {
  const refuse = (why: string): never => {
    throw new TypeError(`Cannot host "${kind}": ${why}`);
  };
  if (methodOf(actor, "terminated") !== undefined) refuse("a durable actor watches nobody; remove terminated()");
  if ((methodOf(actor, "started")?.length ?? 0) > 0) {
    refuse("started() of a durable actor gets no context, because it runs on every load; set timers in a handler");
  }
  if (Object.hasOwn(actor, "state")) {
    refuse("its field `state` hides the stored state; pass the initial state to super()");
  }
}

/** The methods that a durable actor may have besides its handlers. */
export type Hook = "started" | "stopped";

/** Whether an actor has a hook. */
export function hasHook(actor: AnyDurable, hook: Hook): boolean {
  return methodOf(actor, hook) !== undefined;
}

/** Calls a hook of an actor, if it has it. */
export function callHook(actor: AnyDurable, hook: Hook): void {
  checkSynchronous(methodOf(actor, hook)?.call(actor), hook);
}

/**
 * Calls the actor's handler for a message. Adds what it persists to `events`, and returns its reply.
 *
 * @throws What the handler throws, and {@linkcode TypeError} when it returns a promise.
 */
export function handleMessage(
  actor: AnyDurable,
  message: AnyMessage,
  context: DurableContext<never>,
  events: PersistedEvent[],
): unknown {
  const { type } = message;
  beginTurn(actor, events);
  try {
    const handler = takesFields(actor) ? callMethod : methodOf(actor, type)!;
    return checkSynchronous(handler.call(actor, message, context), type);
  } finally {
    beginTurn(actor, undefined);
  }
}
