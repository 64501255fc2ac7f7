/**
 * Takes each call to the generation that serves a place at that moment.
 * @module
 */

import type { SendOptions, SendResult, TrySendResult } from "../../addr.ts";
import { systemClock } from "../../clock.ts";
import { onAbort } from "../../internal/waiting/abort_listeners.ts";
import { Delay } from "../../internal/waiting/delay.ts";
import { ignore } from "../../internal/waiting/ignore.ts";
import type { AnyMessage } from "../../message.ts";
import { Delivery } from "../actor/messages/delivery.ts";
import type { Mailboxes, Operation, OperationRoutes } from "../host/routes.ts";
import { kindOf } from "../store/turn.ts";
import type { WorkflowOperation } from "../workflow/run/operations.ts";
import { throwWithOwnClass, withOwnClasses } from "./crossing.ts";
import type { Generation } from "./generation.ts";
import type { Place } from "./place.ts";

/** The operations that only wait for a workflow, perhaps forever. They are repeated in the next generation. */
const WAITS: readonly string[] = ["wait", "reply"] satisfies WorkflowOperation["name"][];

/** The routes of entities that own their parts. They outlast a hot reload. */
export class Forwarder implements OperationRoutes, Mailboxes {
  readonly #place: Place;
  readonly #own: Generation;
  #isReleased = false;

  constructor(place: Place, own: Generation) {
    this.#place = place;
    this.#own = own;
  }

  get current(): Generation {
    return this.#isReleased ? this.#own : this.#place.latest;
  }

  /** Whether a successor will serve the calls, even if the current generation has closed. */
  get isBetween(): boolean {
    return !this.#isReleased && this.#place.isBetween;
  }

  /** Stops following other generations, because these entities have been closed. */
  release(): void {
    this.#isReleased = true;
  }

  /** See {@linkcode Place.delayOf}. */
  delayOf(kind: string): Promise<void> | undefined {
    return this.#isReleased ? undefined : this.#place.delayOf(kind);
  }

  /** Makes a call once its kind is served. The generation answers it before it is replaced. */
  call<R>(kind: string, options: SendOptions | undefined, call: (on: Generation) => Promise<R>): Promise<R> {
    if (this.delayOf(kind) === undefined) return this.current.track(call);
    return this.#whenServed(kind, options, (generation) => generation.track(call));
  }

  /** The reply of a generation, with the classes of the code that has opened these entities. */
  replyFrom(on: Generation, reply: Promise<unknown>): Promise<unknown> {
    return this.#hasOtherClasses(on) ? reply.then(withOwnClasses, throwWithOwnClass) : reply;
  }

  /** A message as a generation expects it, with the classes of its copy of the library and of its code. */
  messageFor(on: Generation, message: AnyMessage): AnyMessage {
    if (message instanceof Delivery) return on.adopt(this.messageFor(on, message.message), message.origin);
    return this.#hasOtherClasses(on) ? on.withOwnClasses(message) : message;
  }

  /** Iterates across generations. `open` resumes after the last item, when `count` items have been read. */
  async *iterate<T>(
    kind: string,
    open: (on: Generation, last: T | undefined, count: number) => AsyncIterator<T>,
  ): AsyncIterableIterator<T> {
    let reading: { readonly on: Generation; readonly items: AsyncIterator<T> } | undefined;
    let last: T | undefined;
    for (let count = 0;; count++) {
      const next = await this.call(kind, undefined, (on) => {
        if (reading?.on !== on) reading = { on, items: open(on, last, count) };
        return reading.items.next();
      });
      if (next.done) return;
      yield last = next.value;
    }
  }

  to(): Mailboxes {
    return this;
  }

  send(stream: string, message: AnyMessage, options?: SendOptions): Promise<unknown> {
    return this.call(kindOf(stream), options, (on) => {
      return this.replyFrom(on, mailboxes(on, stream).send(stream, this.messageFor(on, message), options));
    });
  }

  doSend(stream: string, message: AnyMessage, options?: SendOptions): Promise<SendResult> {
    return this.call(
      kindOf(stream),
      options,
      (on) => mailboxes(on, stream).doSend(stream, this.messageFor(on, message), options),
    );
  }

  trySend(stream: string, message: AnyMessage): TrySendResult {
    const delay = this.delayOf(kindOf(stream))?.catch(ignore("A call that can wait gets the error"));
    if (delay !== undefined) return "full";
    return mailboxes(this.current, stream).trySend(stream, this.messageFor(this.current, message));
  }

  async operate<O extends Operation>(stream: string, operation: O, options?: SendOptions): Promise<unknown> {
    const operate = ({ core }: Generation) => core.home.operate(stream, operation, options);
    if (!WAITS.includes(operation.name)) return await this.call(kindOf(stream), options, operate);
    const wait = (on: Generation): Promise<unknown> =>
      operate(on).catch((error) => {
        if (!on.isReplaced) throw error;
        return this.#whenServed(kindOf(stream), options, (next) => next === on ? Promise.reject(error) : wait(next));
      });
    return await this.#whenServed(kindOf(stream), options, wait);
  }

  /** Whether a generation runs another load of the program's modules. */
  #hasOtherClasses(on: Generation): boolean {
    return on !== this.#own && (this.#own.isReplaced || this.#place.isGuest === true);
  }

  /** A call that runs out of time or is aborted goes to the current generation, which has the right error for it. */
  async #whenServed<R>(
    kind: string,
    options: SendOptions | undefined,
    call: (on: Generation) => Promise<R>,
  ): Promise<R> {
    let change = this.delayOf(kind);
    if (change === undefined) return await call(this.current);
    const { timeout = Infinity, signal } = options ?? {};
    const givenUp = Promise.withResolvers<true>();
    const limit = timeout < Infinity ? new Delay(systemClock, timeout) : undefined;
    limit?.over.then(() => givenUp.resolve(true));
    const forget = signal && onAbort(signal, () => givenUp.resolve(true));
    try {
      while (change !== undefined && !await Promise.race([change, givenUp.promise])) change = this.delayOf(kind);
    } finally {
      limit?.end();
      forget?.();
    }
    signal?.throwIfAborted();
    return await call(this.current);
  }
}

function mailboxes({ core: { home, builtIns } }: Generation, stream: string): Mailboxes {
  // The address of a schedule may be older than the generation, which hosts built-in kinds only on demand.
  if (stream.startsWith("cinema.")) builtIns.found(kindOf(stream));
  return home.to(stream);
}
