/**
 * Finds the method that handles a message.
 *
 * A message without fields passes `undefined` to a method whose `length` is 0, so that plain JavaScript can use a
 * default for the whole argument.
 * @module
 */

import { Actor } from "../../actor.ts";
import type { AnyMessage } from "../../message.ts";
import type { ActorContext } from "../life/actor_context.ts";

/** An actor of any protocol. Only the compiler checks protocols. */
export type AnyActor = Actor<AnyMessage>;

/** An actor that may be marked by {@linkcode markTakesFields}. */
type Marked = { readonly "~takesFields"?: true };

/** A handler as the runtime sees it. */
export type AnyHandler = (this: AnyActor, msg: AnyMessage, ctx: ActorContext) => unknown;

/**
 * The key of a catch-all handler. Only framework actors have one: the test probe and the hosts of durable actors. Their
 * other members are `#private`, so no message can call them.
 */
export const ANY_MESSAGE: unique symbol = Symbol("any message");

/** A message must never call these hooks, nor a member of the base class. */
const HOOKS: ReadonlySet<string> = new Set(["started", "stopped", "terminated"]);

/** The maximum number of cached message types: more than any program has. */
const TYPES_MAX = 10_000;

/** Caches the message types that are not reserved names and had a handler, to skip that check for each message. */
const allowed: Set<string> = new Set();
/** The last two types that were looked up. The next message usually has one of them. */
const recent = { last: "", beforeLast: "" };

/**
 * Looks up the handler for a message type. Handlers are not cached, because an actor may reassign a field at any time
 * to change its behaviour. An error from a getter propagates.
 */
export function handlerOf(actor: AnyActor, type: string): AnyHandler | undefined {
  const handler: unknown = isAllowed(type) ? actor[type as keyof AnyActor] : firstHandlerOf(actor, type);
  if (typeof handler !== "function" || isGenerator(handler)) return catchAllOf(actor);
  return (actor as Marked)["~takesFields"] ? callMethod : handler as AnyHandler;
}

/**
 * A copy of {@linkcode handlerOf} for tells. V8 caches a computed property for each place in the source, as long as it
 * sees only one name there. With a separate call site, a stream of tells of one type stays fast between asks.
 */
export function tellHandlerOf(actor: AnyActor, type: string): AnyHandler | undefined {
  const handler: unknown = isAllowed(type) ? actor[type as keyof AnyActor] : firstHandlerOf(actor, type);
  if (typeof handler !== "function" || isGenerator(handler)) return catchAllOf(actor);
  return (actor as Marked)["~takesFields"] ? callMethod : handler as AnyHandler;
}

/** Whether a member is a generator method. It handles no message, because its body would run after its turn. */
export function isGenerator(member: unknown): boolean {
  const tag = (member as { readonly [Symbol.toStringTag]?: string } | undefined)?.[Symbol.toStringTag];
  return tag === "AsyncGeneratorFunction" || tag === "GeneratorFunction";
}

/** The text of the error for a message without a handler. `member` is what the actor has under that name. */
export function whyUnhandled(target: string, type: string, member: unknown): string {
  const refusal = `Cannot handle a message of type "${type}": ${target} has no handler for it`;
  if (isGenerator(member)) {
    return `${refusal}. A generator method would run outside of its actor: return a replyStream() from a plain method`;
  }
  if (type === "stop") return `${refusal}. To stop an ordinary actor, call system.stop(address)`;
  if (type !== "subscribe" && type !== "follow") return refusal;
  return `${refusal}. To read a durable actor, call entities.${type}(Kind, key)`;
}

/** Marks a class whose methods get the fields of a message without its `type`. */
export function markTakesFields({ prototype }: { readonly prototype: object }): void {
  Object.defineProperty(prototype, "~takesFields", { value: true });
}

/** Whether `actor` is a `MethodActor` or a `DurableMethodActor`, of any copy of this library. */
export function takesFields(actor: object): boolean {
  return (actor as Marked)["~takesFields"] === true;
}

/**
 * Calls the method of a method actor with a message's fields. The compiler rejects a default value for the whole
 * parameter; in unchecked code, that default applies if the message has no fields.
 */
export function callMethod(this: object, message: AnyMessage, context: unknown): unknown {
  const { type, ...fields } = message;
  const method = (this as Record<string, (fields: object | undefined, context: unknown) => unknown>)[type]!;
  const prototype = Object.getPrototypeOf(message);
  // protobufjs keeps the defaults of fields on the prototype.
  if (prototype !== Object.prototype) Object.setPrototypeOf(fields, prototype);
  const usesDefault = !hasFields(fields) && !requiresArgument(method);
  return method.call(this, usesDefault ? undefined : fields, context);
}

/** A method, or a spy or stub of `@std/testing`, which has the length 0 and keeps the method as `original`. */
interface MethodOrSpy {
  readonly length: number;
  readonly original?: { readonly length: number };
}

/** Whether a method declares a parameter that has no default value. */
function requiresArgument(method: MethodOrSpy): boolean {
  return method.length > 0 || (method.original?.length ?? 0) > 0;
}

function hasFields(fields: object): boolean {
  // deno-lint-ignore guard-for-in -- Inherited fields count too.
  for (const _ in fields) return true;
  return false;
}

function catchAllOf(actor: AnyActor): AnyHandler | undefined {
  return (actor as { [ANY_MESSAGE]?: AnyHandler })[ANY_MESSAGE];
}

function isAllowed(type: string): boolean {
  if (type === recent.last || type === recent.beforeLast) return true;
  if (!allowed.has(type)) return false;
  recent.beforeLast = recent.last;
  recent.last = type;
  return true;
}

function firstHandlerOf(actor: AnyActor, type: string): unknown {
  // The sender may have changed `type` after sending, to a value that coerces to the name of a hook.
  if (typeof type !== "string" || HOOKS.has(type) || type in Actor.prototype) return undefined;
  const handler: unknown = actor[type as keyof AnyActor];
  if (typeof handler === "function" && allowed.size < TYPES_MAX) allowed.add(type);
  return handler;
}
