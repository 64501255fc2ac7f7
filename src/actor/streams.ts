/**
 * Streams: a `ReadableStream` or async iterable whose items are turns of an actor.
 * @module
 */

/**
 * The callbacks for a stream that an actor has attached with {@linkcode Context.addStream}. They run one at a time
 * between the actor's messages, so they may use its state. The next item is read only after the previous one was
 * handled. If a callback returns a promise, it is awaited, so `item: (line) => tell(room).say({ line })` slows the
 * stream to the pace of `room`. If a callback throws, the actor fails, and the item is not retried. When the stream is
 * cancelled, for example because the actor stops or restarts, no callback runs any more. If a failure, a restart or a
 * drain cancels it, an item that was read but not handled becomes a dead letter with the message
 * `{ type: "(stream item)", item }`. A connection that a Deno listener has accepted but no callback gets is closed.
 *
 * An item whose callback throws does not become a dead letter. Only the error is reported, so catch it in `item`
 * if you need the item.
 *
 * A stop or a restart does not wait until the cancellation has reached the stream's source, so the new instance may
 * find that source locked, or lose its new subscription. Add a `backoff` to the restart strategy if the source's
 * `cancel` waits for I/O, or if the stream passes through more than about three `pipeThrough` calls.
 *
 * A listener from `Deno.listen` keeps accepting connections after an error that a client has caused, such as
 * `ConnectionReset`. Any other source ends at its first error. So pass the listener directly to `addStream`, without
 * wrapping it in `ReadableStream.from` or a generator.
 *
 * @typeParam T The type of the items.
 *
 * @example
 * ```ts
 * import { ActorSystem, type ContextOf, MethodActor } from "@cinema/cinema";
 * import { assertEquals } from "@std/assert";
 *
 * const sum = Promise.withResolvers<number>();
 * class Adder extends MethodActor {
 *   #total = 0;
 *   override started(ctx: ContextOf<Adder>): void {
 *     ctx.addStream(ReadableStream.from([1, 2, 3]), {
 *       item: (n) => void (this.#total += n),
 *       finished: () => sum.resolve(this.#total),
 *       failed: (error) => sum.reject(error),
 *     });
 *   }
 * }
 *
 * await using system = new ActorSystem();
 * system.spawn(() => new Adder());
 * assertEquals(await sum.promise, 6);
 * ```
 */
export interface StreamHandler<in T> {
  /** Handles one item. The next one is not read before this has settled. */
  readonly item: (item: T) => unknown;
  /** Called when the stream has ended. No callback follows, and the actor keeps running. */
  readonly finished?: () => unknown;
  /**
   * Called when the stream errors. No callback follows. Without this callback, the actor fails with the stream's error.
   */
  readonly failed?: (error: unknown) => unknown;
}
