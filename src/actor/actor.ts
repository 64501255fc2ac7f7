/**
 * The contract of an actor: one method per message, named by its `type`, and three optional hooks.
 * @module
 */

import type { SendResult } from "./addr.ts";
import type { Context } from "./context.ts";
import { brand } from "../base/platform/brand.ts";
import type { LateReply } from "./late_reply.ts";
import type { AnyMessage, Reply } from "./message.ts";
import type { Terminated } from "./watch.ts";

/**
 * Names that cannot be the `type` of a message, because they are already methods: the hooks (`started`, `stopped`,
 * `terminated`) and the methods of every object (`toString` and so on). An actor with such a message does not compile,
 * and a message that still arrives with such a `type` counts as unhandled: it never calls the method.
 *
 * @example
 * ```ts
 * import type { ReservedType } from "@cinema/cinema";
 * import { assertEquals } from "@std/assert";
 *
 * const hooks: ReservedType[] = ["started", "stopped", "terminated"];
 * assertEquals(hooks.length, 3);
 * ```
 */
export type ReservedType =
  | "started"
  | "stopped"
  | "terminated"
  | keyof typeof Object.prototype
  | "__proto__"
  | `__${"define" | "lookup"}${"Getter" | "Setter"}__`;

/**
 * The type of the handler of message `K` in an actor whose protocol is `M`: it gets the message and the actor's
 * {@linkcode Context}, and returns the reply or a promise of it. The actor takes its next message when that promise has
 * settled. A handler that has to reply later than that returns a {@linkcode LateReply}.
 *
 * If the message has no reply, the handler may forward with `return next.doSend(msg)`. The actor then takes no further
 * message while the mailbox of `next` is full.
 *
 * A handler may declare a narrower context: in an actor of `Greet | Reset`, a `Context<Greet>` is enough.
 *
 * @example
 * ```ts
 * import type { Handler, Message } from "@cinema/cinema";
 * import { assertEquals } from "@std/assert";
 *
 * interface Greet extends Message<string> {
 *   type: "greet";
 *   name: string;
 * }
 * const greet = (({ name }) => `Hello, ${name}!`) satisfies Handler<Greet>;
 * assertEquals(greet({ type: "greet", name: "Ada" }), "Hello, Ada!");
 * ```
 */
export type Handler<K extends AnyMessage, M extends AnyMessage = K> = (
  msg: K,
  ctx: Context<M>,
) =>
  | Reply<K>
  | LateReply<Reply<K>>
  | Promise<Reply<K> | LateReply<Reply<K>> | (void extends Reply<K> ? SendResult : never)>;

/**
 * The methods that an actor with protocol `M` must have: one per message, named by its `type`. `spawn` checks them;
 * `implements Handlers<M>` reports a missing handler at the class itself.
 *
 * @example
 * ```ts
 * import { Actor, type Handlers, type Message } from "@cinema/cinema";
 * import { assertEquals } from "@std/assert";
 *
 * interface Greet extends Message<string> {
 *   type: "greet";
 * }
 * class Greeter extends Actor<Greet> implements Handlers<Greet> {
 *   greet(): string {
 *     return "Hello!";
 *   }
 * }
 * assertEquals(new Greeter().greet(), "Hello!");
 * ```
 */
export type Handlers<M extends AnyMessage> = {
  // Without `readonly`, `type = "add"` in a class widens to `string`. The name of the missing key explains that.
  [
    K in M as string extends K["type"] ? "a literal `type`, not `string`: in a class, `readonly type = ...`" : K["type"]
  ]: K["type"] extends ReservedType ? `'${K["type"]}' is reserved and cannot be the type of a message`
    : [K] extends [{ "~uncallable": infer T }] ? T
    : Handler<K, M>;
};

/**
 * What `spawn` requires of an actor besides its handlers: the type marker from which `M` is inferred, and the hooks.
 * The hooks are repeated as properties because methods are bivariant, and only properties are checked strictly.
 * {@linkcode Factory} uses this type. Every subclass of {@linkcode Actor} satisfies it, so you never need to name it.
 *
 * @typeParam M The protocol of the actor.
 * @ignore
 */
export interface Spawnable<in out M extends AnyMessage> {
  /**
   * Only subclasses of {@linkcode Actor} have it.
   *
   * @ignore
   */
  readonly "~messages": (m: M) => void;
  // `| undefined` keeps a misleading hint about `exactOptionalPropertyTypes` out of the error for a missing handler.
  /** See `started` of {@linkcode Actor}. */
  readonly started?: ((ctx: Context<NoInfer<M>>) => void | Promise<unknown>) | undefined;
  /** See `stopped` of {@linkcode Actor}. */
  readonly stopped?: ((ctx: Context<NoInfer<M>>) => void | Promise<unknown>) | undefined;
  /** See `terminated` of {@linkcode Actor}. */
  readonly terminated?: ((notice: Terminated, ctx: Context<NoInfer<M>>) => void | Promise<unknown>) | undefined;
}

/**
 * The base class for actors that declare their messages as types. Most programs should extend {@linkcode MethodActor}
 * instead, which derives the messages from its methods; the rules and hooks described here apply to both.
 *
 * `M` is the protocol: the union of every message it handles, one method each. An actor owns its state: it handles one
 * message at a time, and an `async` handler finishes before the next one starts.
 *
 * An error thrown by a handler or hook is a failure, and the actor's {@linkcode SupervisorStrategy} decides what
 * happens next. There are two exceptions: a {@linkcode Rejection} from a handler, and the abort reason of
 * {@linkcode Context.signal}. Methods other than handlers must be `#private`, because at run time they cannot be told
 * apart from handlers.
 *
 * Handlers, hooks, timers and streams do not inherit the sender's async context. Values in an `AsyncLocalStorage` do
 * not reach the handler, so put them into the message. (`@cinema/cinema/telemetry` does propagate OpenTelemetry
 * traces.) Only the first call of a factory runs in the context of the `spawn` call.
 *
 * An _incarnation_ is one instance, from its factory to its `stopped`. A restart ends it and makes a new one behind the
 * same address.
 *
 * @typeParam M The protocol; `never` for an actor that takes no messages.
 *
 * @example
 * ```ts
 * import { Actor, ActorSystem, type Message } from "@cinema/cinema";
 * import { assertEquals } from "@std/assert";
 *
 * const journal: string[] = [];
 * interface Note extends Message<number> {
 *   type: "note";
 *   text: string;
 * }
 * class Writer extends Actor<Note> {
 *   override started(): void {
 *     journal.push("opened");
 *   }
 *   note({ text }: Note): number {
 *     return journal.push(text);
 *   }
 *   override stopped(): void {
 *     journal.push("closed");
 *   }
 * }
 *
 * await using system = new ActorSystem();
 * const writer = system.spawn(() => new Writer());
 * assertEquals(await writer.send({ type: "note", text: "first" }), 2);
 * await system.stop(writer);
 * assertEquals(journal, ["opened", "first", "closed"]);
 * ```
 */
export abstract class Actor<in M extends AnyMessage = never> {
  static {
    brand(this, "Actor");
  }

  /**
   * A marker for the compiler, never present at run time. It is required, so that only subclasses are actors.
   *
   * @ignore
   */
  declare readonly "~messages": (m: M) => void;
  /**
   * A lifecycle hook that runs before the first message: after `spawn`, and again after each restart. Open resources,
   * spawn children, and start timers and streams here. Messages wait until the hook has settled. If it fails, there is
   * nothing to resume, so the `resume` strategy stops the actor.
   *
   * @param ctx The context of the new instance.
   */
  started?(ctx: Context<M>): void | Promise<unknown>;
  /**
   * A lifecycle hook that runs when the actor stops or restarts, after its children have ended. It does not run for an
   * instance that ended before its `started` hook was due. Close the actor's resources here. The hook may take
   * `stopTimeout` milliseconds, and is skipped if a handler was abandoned. A failure in this hook is reported as an
   * event and, if the actor is stopping, becomes its stop reason.
   *
   * @param ctx The context, which is already closed. Its `stopReason` says why the hook runs.
   */
  stopped?(ctx: Context<M>): void | Promise<unknown>;
  /**
   * A lifecycle hook that runs exactly once for each child or watched actor that ends, after all messages that it had
   * sent to this actor. It does not run for a restart of that actor, or for children that end because this actor itself
   * stops or restarts.
   *
   * @param notice The address of the actor that ended, and the reason.
   * @param ctx The context of this actor.
   */
  terminated?(notice: Terminated, ctx: Context<M>): void | Promise<unknown>;
}

/**
 * The union of the messages that an ordinary or durable actor accepts, as in `ActorRef<MessagesOf<Greeter>>`.
 *
 * @typeParam A The class of the actor. For any other type, the result is `never`.
 *
 * @example
 * ```ts
 * import { type MessagesOf, MethodActor } from "@cinema/cinema";
 * import { assertEquals } from "@std/assert";
 *
 * class Greeter extends MethodActor {
 *   greet(): string {
 *     return "Hello!";
 *   }
 * }
 * const message: MessagesOf<Greeter> = { type: "greet" };
 * assertEquals(new Greeter()[message.type](), "Hello!");
 * ```
 */
export type MessagesOf<A> = A extends { readonly "~messages": (m: infer M extends AnyMessage) => void } ? M
  : A extends { readonly "~durable": (m: infer M extends AnyMessage) => unknown } ? M
  : never;

/**
 * A function that creates an actor. It is called at `spawn` and again for each restart (`ctx.restarts` counts them), so
 * it must return a new instance each time. Every message must have its handler, and every handler and hook the right
 * type. If the factory throws, the actor has failed and its strategy applies.
 *
 * @example
 * ```ts
 * import { ActorSystem, ask, type Factory, type MessagesOf, MethodActor } from "@cinema/cinema";
 * import { assertEquals } from "@std/assert";
 *
 * class Greeter extends MethodActor {
 *   readonly #greeting: string;
 *   constructor(greeting: string) {
 *     super();
 *     this.#greeting = greeting;
 *   }
 *   greet(): string {
 *     return this.#greeting;
 *   }
 * }
 * const formal: Factory<MessagesOf<Greeter>> = () => new Greeter("Good day!"); // how an actor gets its arguments
 *
 * await using system = new ActorSystem();
 * assertEquals(await ask(system.spawn(formal)).greet(), "Good day!");
 * ```
 */
export type Factory<M extends AnyMessage> = () => Spawnable<M> & Handlers<M>;

/**
 * A class of actors with protocol `M`, abstract or not: {@linkcode ActorSystem.lookup} takes it to determine the type
 * of the address that it returns.
 *
 * @example
 * ```ts
 * import { type ActorClass, type MessagesOf, MethodActor } from "@cinema/cinema";
 * import { assertEquals } from "@std/assert";
 *
 * class Greeter extends MethodActor {
 *   greet(): string {
 *     return "Hello!";
 *   }
 * }
 * const service: ActorClass<MessagesOf<Greeter>> = Greeter;
 * assertEquals(service.name, "Greeter");
 * ```
 */
export type ActorClass<M extends AnyMessage> = abstract new (...args: never[]) => Actor<M>;
