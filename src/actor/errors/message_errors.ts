/**
 * The errors about one message. Each has the message's target, its type and its outcome.
 * @module
 */

import { CinemaError } from "../../base/cinema_error.ts";
import { brand } from "../../base/platform/brand.ts";
import type { Outcome } from "./outcome.ts";

/** The constructor options of a {@linkcode MessageError}: the target and the type of the message. */
export interface MessageErrorOptions extends ErrorOptions {
  /** The `id` of the actor that the message was for. */
  readonly target: string;
  /** The `type` of the message. */
  readonly messageType: string;
}

/**
 * The base class of the errors of a failed call. Its `outcome` tells you whether a retry is safe. An ask always rejects
 * with one, except for a {@linkcode Rejection}, the reason of a `signal`, and the `RangeError` for an invalid timeout.
 *
 * @example
 * ```ts
 * import { ActorSystem, ask, MessageError, MethodActor } from "@cinema/cinema";
 * import { assertEquals, assertRejects } from "@std/assert";
 *
 * class Greeter extends MethodActor {
 *   greet(): string {
 *     throw new Error("boom");
 *   }
 * }
 *
 * await using system = new ActorSystem();
 * const greeter = system.spawn(() => new Greeter(), { name: "greeter" });
 * const error = await assertRejects(() => ask(greeter).greet(), MessageError);
 * assertEquals([error.target, error.messageType], ["/greeter", "greet"]);
 * ```
 */
export abstract class MessageError extends CinemaError {
  static {
    brand(this, "MessageError");
  }

  /** The `id` of the actor that the message was for. */
  readonly target: string;
  /** The `type` of the message. */
  readonly messageType: string;
  /** What happened to the message. */
  abstract readonly outcome: Outcome;

  /** Creates the error. Normally only the runtime calls this. */
  constructor(message: string, options: MessageErrorOptions) {
    super(message, options.cause === undefined ? undefined : { cause: options.cause });
    this.target = options.target;
    this.messageType = options.messageType;
  }
}

/**
 * Thrown to the caller when the actor fails while it handles the message. `cause` is the handler's error. The handler
 * ran in part: its effects before the error remain, unless the actor's strategy restarts it with fresh state. The
 * strategy also decides whether the actor continues. By default, it ends.
 *
 * A caller also gets this error when a {@linkcode LateReply} is rejected, with the reason as `cause`. In that case the
 * actor has not failed.
 *
 * @example
 * ```ts
 * import { ActorFailedError, ActorSystem, ask, MethodActor } from "@cinema/cinema";
 * import { assertEquals, assertRejects } from "@std/assert";
 *
 * const boom = new Error("boom");
 * class Greeter extends MethodActor {
 *   greet(): string {
 *     throw boom;
 *   }
 * }
 *
 * await using system = new ActorSystem();
 * const greeter = system.spawn(() => new Greeter());
 * const error = await assertRejects(() => ask(greeter).greet(), ActorFailedError);
 * assertEquals(error.cause, boom);
 * ```
 */
export class ActorFailedError extends MessageError {
  static {
    brand(this, "ActorFailedError");
  }

  /** The name of the class. */
  override name = "ActorFailedError";
  /** What happened to the message. */
  readonly outcome: "handled" = "handled";
}

/**
 * Thrown when the target of an ask has ended or is stopping. The message was not handled.
 *
 * @example
 * ```ts
 * import { ActorSystem, ask, MailboxClosedError, MethodActor } from "@cinema/cinema";
 * import { assertRejects } from "@std/assert";
 *
 * class Greeter extends MethodActor {
 *   greet(): string {
 *     return "Hello!";
 *   }
 * }
 *
 * await using system = new ActorSystem();
 * const greeter = system.spawn(() => new Greeter());
 * await system.stop(greeter);
 * await assertRejects(() => ask(greeter).greet(), MailboxClosedError);
 * ```
 */
export class MailboxClosedError extends MessageError {
  static {
    brand(this, "MailboxClosedError");
  }

  /** The name of the class. */
  override name = "MailboxClosedError";
  /** What happened to the message. */
  readonly outcome: "not-delivered" = "not-delivered";
}

/**
 * Thrown when the mailbox is full and too many senders are already waiting. The message was not accepted and will
 * not be handled.
 *
 * @example
 * ```ts
 * import { ActorSystem, ask, MailboxFullError, MethodActor } from "@cinema/cinema";
 * import { assertRejects } from "@std/assert";
 *
 * class Greeter extends MethodActor {
 *   greet(): string {
 *     return "Hello!";
 *   }
 * }
 *
 * await using system = new ActorSystem();
 * const greeter = system.spawn(() => new Greeter(), { capacity: 1, maxWaiting: 0 });
 * greeter.trySend({ type: "greet" });
 * await assertRejects(() => ask(greeter).greet(), MailboxFullError);
 * ```
 */
export class MailboxFullError extends MessageError {
  static {
    brand(this, "MailboxFullError");
  }

  /** The name of the class. */
  override name = "MailboxFullError";
  /** What happened to the message. */
  readonly outcome: "not-delivered" = "not-delivered";
}

/**
 * Thrown when a message is invalid: it is not an object with a string `type`, or the `size()` of the mailbox's strategy
 * threw or did not return a finite number >= 0 (`cause` says which). The message was not handled, and the actor keeps
 * running.
 *
 * @example
 * ```ts
 * import { ActorSystem, ask, MessageRefusedError, MethodActor } from "@cinema/cinema";
 * import { assertInstanceOf, assertRejects } from "@std/assert";
 *
 * class Greeter extends MethodActor {
 *   greet(): string {
 *     return "Hello!";
 *   }
 * }
 *
 * await using system = new ActorSystem();
 * const greeter = system.spawn(() => new Greeter(), { mailbox: { highWaterMark: 1_024, size: () => NaN } });
 * const error = await assertRejects(() => ask(greeter).greet(), MessageRefusedError);
 * assertInstanceOf(error.cause, RangeError);
 * ```
 */
export class MessageRefusedError extends MessageError {
  static {
    brand(this, "MessageRefusedError");
  }

  /** The name of the class. */
  override name = "MessageRefusedError";
  /** What happened to the message. */
  readonly outcome: "not-delivered" = "not-delivered";
}

/**
 * Thrown when the actor has no handler for the `type` of the message. The message was not handled, and the actor keeps
 * running. The compiler catches this mistake, unless the message bypasses type checking.
 *
 * @example
 * ```ts
 * import { Actor, type ActorRef, ActorSystem, type Message, UnhandledMessageError } from "@cinema/cinema";
 * import { assertEquals, assertRejects } from "@std/assert";
 *
 * interface Greet extends Message<string> {
 *   type: "greet";
 * }
 * class Greeter extends Actor<Greet> {
 *   greet(): string {
 *     return "Hello!";
 *   }
 * }
 *
 * await using system = new ActorSystem();
 * const greeter = system.spawn(() => new Greeter());
 * const misled = greeter as ActorRef<never> as ActorRef<Message & { type: "shout" }>;
 * await assertRejects(() => misled.send({ type: "shout" }), UnhandledMessageError);
 * assertEquals(await greeter.send({ type: "greet" }), "Hello!");
 * ```
 */
export class UnhandledMessageError extends MessageError {
  static {
    brand(this, "UnhandledMessageError");
  }

  /** The name of the class. */
  override name = "UnhandledMessageError";
  /** What happened to the message. */
  readonly outcome: "not-delivered" = "not-delivered";
}

/**
 * Thrown when an actor stops or restarts after a handler has started, but before it has replied. The handler's effects
 * until then remain. One of three things has happened, and the error's message says which:
 *
 * - its handler aborted, by throwing the reason of {@linkcode Context.signal};
 * - its handler did not settle within the stop timeout, so the actor stopped waiting for it. Whatever the handler still
 *   does happens outside of the actor: its `ctx` is closed, and its reply is dropped;
 * - its handler had returned a {@linkcode LateReply}, which was not settled.
 *
 * @example
 * ```ts
 * import { ActorSystem, ask, type ContextOf, HandlerAbandonedError, MethodActor } from "@cinema/cinema";
 * import { assertRejects } from "@std/assert";
 *
 * class Stuck extends MethodActor {
 *   greet(_: object, ctx: ContextOf<Stuck>): Promise<string> {
 *     ctx.stop();
 *     return new Promise(() => {}); // never settles
 *   }
 * }
 *
 * await using system = new ActorSystem();
 * const stuck = system.spawn(() => new Stuck(), { stopTimeout: 10 });
 * await assertRejects(() => ask(stuck).greet(), HandlerAbandonedError);
 * ```
 */
export class HandlerAbandonedError extends MessageError {
  static {
    brand(this, "HandlerAbandonedError");
  }

  /** The name of the class. */
  override name = "HandlerAbandonedError";
  /** What happened to the message. */
  readonly outcome: "unknown" = "unknown";
}
