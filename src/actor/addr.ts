/**
 * Addresses, through which messages are sent to an actor. They stay valid across restarts.
 * @module
 */

import type { CompilerHint } from "../base/options/hint.ts";
import type { AnyMessage, MessageOfType, Reply } from "./message.ts";
import type { Terminated } from "./watch.ts";

/**
 * Options that limit how long a call waits. Pass them as the second argument of a method of {@linkcode ask} or
 * {@linkcode tell}, or of `send` or `doSend`.
 *
 * @example
 * ```ts
 * import { ActorSystem, MethodActor, tell } from "@cinema/cinema";
 * import { assertEquals } from "@std/assert";
 *
 * class Greeter extends MethodActor {
 *   greet(): void {}
 * }
 *
 * await using system = new ActorSystem();
 * const greeter = system.spawn(() => new Greeter(), { capacity: 1 });
 * greeter.trySend({ type: "greet" }); // now the mailbox is full
 * const controller = new AbortController();
 * const result = tell(greeter).greet({}, { timeout: 1_000, signal: controller.signal });
 * controller.abort();
 * assertEquals(await result, "aborted");
 * ```
 */
export interface SendOptions {
  /**
   * The time in milliseconds that the whole send may take, including the wait for space in the mailbox. `Infinity`
   * means no limit. The timeout never fires early. It can be up to 10 ms late, or more if a busy process delays its
   * timers. It must be a number >= 0.
   *
   * @default {the system's `askTimeout` for an ask, and no limit for a tell}
   */
  readonly timeout?: number | undefined;
  /**
   * A signal that cancels the call. An ask rejects with the signal's reason, and a tell resolves with `"aborted"` if it
   * still waits for space. An ask whose handler has not started is then never handled; one that has started continues,
   * and its reply is dropped. A message that a tell has put into the mailbox stays there. As with `fetch`, the signal
   * of an ask also aborts the streams in its reply.
   */
  readonly signal?: AbortSignal | undefined;
}

/**
 * The result of `trySend`:
 *
 * - `"sent"`: the message is in the mailbox, which does not mean that it will be handled successfully;
 * - `"full"`: the mailbox has no space, or other senders are already waiting;
 * - `"closed"`: the actor has ended or is stopping;
 * - `"refused"`: the message is invalid: it is not an object with a string `type`, or the mailbox's `size()` threw or
 *   did not return a finite number >= 0 for it.
 *
 * With any result but `"sent"`, the actor never sees the message.
 *
 * @example
 * ```ts
 * import { ActorSystem, MethodActor, type TrySendResult } from "@cinema/cinema";
 * import { assertEquals } from "@std/assert";
 *
 * class Greeter extends MethodActor {
 *   greet(): void {}
 * }
 *
 * await using system = new ActorSystem();
 * const greeter = system.spawn(() => new Greeter(), { capacity: 1 });
 * const results: TrySendResult[] = [greeter.trySend({ type: "greet" }), greeter.trySend({ type: "greet" })];
 * await system.stop(greeter);
 * results.push(greeter.trySend({ type: "greet" }));
 * assertEquals(results, ["sent", "full", "closed"]);
 * ```
 */
export type TrySendResult = "sent" | "full" | "closed" | "refused";

/**
 * The result of a {@linkcode tell} call or of `doSend`: a {@linkcode TrySendResult}, or the reason why its wait for
 * space ended early:
 *
 * - `"full"`: too many senders are already waiting for space, or a cycle of tells has reached its ceiling;
 * - `"closed"`: the actor has ended or is stopping, or it began to stop while the sender waited;
 * - `"timeout"`: there was no space within `timeout` milliseconds;
 * - `"aborted"`: the `signal` aborted before there was space, or a tell with an idempotency key could not be resent.
 *
 * With any result but `"sent"`, the message becomes a dead letter with that result as its reason.
 *
 * @example
 * ```ts
 * import { ActorSystem, MethodActor, type SendResult, tell } from "@cinema/cinema";
 * import { assertEquals } from "@std/assert";
 *
 * class Greeter extends MethodActor {
 *   greet(): void {}
 * }
 *
 * await using system = new ActorSystem();
 * const greeter = system.spawn(() => new Greeter());
 * const result: SendResult = await tell(greeter).greet();
 * assertEquals(result, "sent");
 * ```
 */
export type SendResult = TrySendResult | "timeout" | "aborted";

/**
 * The type of {@linkcode ActorRef.send}. It is an interface with declared variance, because with a method `Addr<A | B>`
 * would not be assignable to `ActorRef<A>`.
 *
 * A generic wrapper, such as a retry helper, should take the call as a closure, which preserves the type of the reply:
 * `retry(() => addr.send({ type: "get" }))`, with `retry<T>(call: () => Promise<T>): Promise<T>`.
 *
 * @typeParam M The messages that can be sent.
 */
export interface Send<in M extends AnyMessage> {
  // The compiler infers K from `{ readonly type: K }`, which determines the message and its reply. T is a placeholder
  // until then. With the message type written in its place, each field of a literal would be compared with every
  // message of the actor, and checking a program with hundreds of messages would take minutes. The condition in T's
  // constraint always holds; it only defers evaluation until K is known.
  /**
   * Sends a message and resolves with the reply. {@linkcode ActorRef.send} lists the errors.
   *
   * @param msg The message, whose `type` names the handler.
   * @param options The timeout and the abort signal of this call.
   */
  <K extends M["type"], T extends ([K] extends [string] ? MessageOfType<M, K> : unknown) = MessageOfType<M, K>>(
    msg: NoInfer<T> & { readonly type: K },
    options?: SendOptions,
  ): Promise<Reply<MessageOfType<M, K>>>;
}

/**
 * The address of a local or remote actor. Pass it to {@linkcode ask} or {@linkcode tell} to call the actor's methods,
 * or send message objects with the methods below. Use it as the parameter type of functions that send messages. It is
 * contravariant: an address that accepts more messages is assignable to one that accepts fewer.
 *
 * Messages from one sender to one actor are handled in the order sent, even if `send`, `doSend` and `trySend` are
 * mixed.
 *
 * To hide an actor's internal messages, such as its timer ticks, hand out an `ActorRef` of the public ones: an
 * `Addr<Enqueue | Tick>` is an `ActorRef<Enqueue>` without a cast.
 *
 * @typeParam M The messages that can be sent.
 *
 * @example
 * ```ts
 * import { Actor, type ActorRef, ActorSystem, type Message } from "@cinema/cinema";
 * import { assertEquals } from "@std/assert";
 *
 * interface Count extends Message<number> {
 *   type: "count";
 * }
 * interface Add extends Message {
 *   type: "add";
 * }
 * class Counter extends Actor<Count | Add> {
 *   #n = 0;
 *   count(): number {
 *     return this.#n;
 *   }
 *   add(): void {
 *     this.#n++;
 *   }
 * }
 *
 * await using system = new ActorSystem();
 * const counter = system.spawn(() => new Counter());
 * const adder: ActorRef<Add> = counter; // this reference can only add
 * await adder.doSend({ type: "add" }); // tell: resolves when the mailbox has it
 * adder.trySend({ type: "add" }); // tell without ever waiting
 * assertEquals(await counter.send({ type: "count" }), 2); // ask: resolves with the reply
 * ```
 */
export interface ActorRef<in M extends AnyMessage & CompilerHint<"for a class, write ActorRef<MessagesOf<MyActor>>">> {
  /** The actor's path within its system: the names of its ancestors and its own, as in `/store-1/cache`. */
  readonly id: string;
  /**
   * Sends a message and resolves with the handler's reply. The promise always settles within the timeout. If the
   * mailbox is full, it first waits for space, in the same queue as `doSend`.
   *
   * {@linkcode ask} is the usual way to write this call.
   *
   * @throws {ActorFailedError} If the handler threw; `cause` is what it threw.
   * @throws {Rejection} If the handler threw a `Rejection`: the same object, or a copy from another process.
   * @throws {AskTimeoutError} If `timeout` milliseconds have passed.
   * @throws {MailboxClosedError} If the actor has ended or is stopping, or does so before the handler has started.
   * @throws {MailboxFullError} If too many senders are already waiting for space.
   * @throws {UnhandledMessageError} If the actor has no handler for the `type` of the message.
   * @throws {MessageRefusedError} If the message is invalid.
   * @throws {HandlerAbandonedError} If the actor was stopping and the handler aborted or did not settle in time, or the
   * actor ended before its {@linkcode LateReply} was settled.
   * @throws {RangeError} If `timeout` is not a number >= 0.
   */
  readonly send: Send<M>;
  /**
   * Sends a one-way message, and waits only for space in the mailbox. Senders are admitted first come, first served. A
   * message that was not sent becomes a dead letter. {@linkcode tell} is the usual way to write this call.
   *
   * @param msg The message, whose `type` names the handler.
   * @param options Limits on the wait for space. There is no timeout by default.
   * @returns `"sent"`, or the reason why the message was not sent. The promise never rejects, so it need not be
   * awaited.
   * @throws {RangeError} Synchronously, if `timeout` is not a number >= 0.
   */
  doSend(msg: M, options?: SendOptions): Promise<SendResult>;
  /**
   * Sends a message if the mailbox has space now, and never waits. An unsent message does not become a dead letter.
   *
   * @param msg The message, whose `type` names the handler.
   * @returns `"sent"`, or the reason why the message was not sent.
   */
  trySend(msg: M): TrySendResult;
  /**
   * Creates a stream whose chunks are sent to the actor, with backpressure: `readable.pipeTo(addr.writable())`.
   * Closing or aborting it never stops the actor.
   *
   * It errors with {@linkcode MailboxClosedError} when the actor ends or a chunk comes while it is stopping, and with
   * {@linkcode MailboxFullError} or {@linkcode MessageRefusedError} when a chunk cannot be sent. Such a chunk is a dead
   * letter.
   *
   * @example
   * ```ts
   * import { ActorSystem, type MessagesOf, MethodActor } from "@cinema/cinema";
   * import { assertEquals } from "@std/assert";
   *
   * let total = 0;
   * class Adder extends MethodActor {
   *   add({ by }: { by: number }): void {
   *     total += by;
   *   }
   * }
   *
   * await using system = new ActorSystem();
   * const adder = system.spawn(() => new Adder());
   * const messages = [1, 2, 3].map((by): MessagesOf<Adder> => ({ type: "add", by }));
   * await ReadableStream.from(messages).pipeTo(adder.writable());
   * await system.stop(adder, { drain: true });
   * assertEquals(total, 6);
   * ```
   */
  writable(): WritableStream<M>;
}

/**
 * The address of an actor in this process, as returned by `spawn`. It stays the same across restarts. You may keep it
 * after the actor has ended, but sends then fail.
 *
 * For a {@linkcode MethodActor}, write this type as {@linkcode AddrOf}.
 *
 * @typeParam M The messages that can be sent.
 *
 * @example
 * ```ts
 * import { ActorSystem, type AddrOf, MethodActor } from "@cinema/cinema";
 * import { assertEquals } from "@std/assert";
 *
 * class Greeter extends MethodActor {
 *   greet(): void {}
 * }
 *
 * await using system = new ActorSystem();
 * const greeter: AddrOf<Greeter> = system.spawn(() => new Greeter(), { name: "greeter", capacity: 1 });
 * greeter.trySend({ type: "greet" });
 * assertEquals([greeter.id, greeter.desiredSize], ["/greeter", 0]);
 * await greeter.ready; // the message is being handled, so there is room again
 * await system.stop(greeter);
 * assertEquals([greeter.isAlive, (await greeter.closed).reason], [false, "stopped"]);
 * ```
 */
export interface Addr<in M extends AnyMessage & CompilerHint<"for a class, write AddrOf<MyActor>">>
  extends ActorRef<M> {
  /**
   * The remaining capacity of the mailbox, in messages or in the unit of its strategy (such as bytes); `null` when the
   * actor has ended or is stopping. Zero or less means full: messages above the high-water mark and those of waiting
   * senders are subtracted.
   */
  readonly desiredSize: number | null;
  /**
   * Resolves when the mailbox has space or is closed. No space is reserved, so other senders may fill it first. When
   * you race several addresses, leave out those whose `isAlive` is false: a closed mailbox is always ready, so a loop
   * that waits for it would spin forever.
   */
  readonly ready: Promise<void>;
  /**
   * Whether the actor accepts messages. It stays `true` during a restart, and is `false` once a stop is requested.
   * An address from another process learns of the end later, and is also `false` while that process is unreachable.
   */
  readonly isAlive: boolean;
  /**
   * Resolves when the actor has ended, after its `stopped` hook; it never rejects. Restarts do not count. Awaiting this
   * promise does not count as observing a failure: `onUnobservedFailure` is still called.
   */
  readonly closed: Promise<Terminated>;
}

/**
 * The address of any local actor. It can be watched and stopped, but nothing can be sent to it. To include remote
 * addresses, use `ActorRef<never>`.
 *
 * @example
 * ```ts
 * import { ActorSystem, type AnyAddr, MethodActor } from "@cinema/cinema";
 * import { assertEquals } from "@std/assert";
 *
 * class Idle extends MethodActor {}
 *
 * await using system = new ActorSystem();
 * const all: AnyAddr[] = [system.spawn(() => new Idle()), system.spawn(() => new Idle(), { name: "second" })];
 * assertEquals(all.map(({ id }) => id), ["/Idle-1", "/second"]);
 * ```
 */
export type AnyAddr = Addr<never>;

/**
 * The address of one actor, as opposed to that of a name or an entity.
 *
 * @ignore
 */
export type LiveAddress = ActorRef<never> & { readonly name?: never; readonly key?: never };
