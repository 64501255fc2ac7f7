/**
 * Streams as stores, for React, Svelte and other frameworks.
 * @module
 */

import { CallError } from "./errors.ts";
import { freeze, type Reduce, reduceFrozen } from "./frozen.ts";
import type { Link } from "./link.ts";
import { webPlatform } from "./platform.ts";
import { type FrameConsumer, observing } from "./streams.ts";

/**
 * A snapshot of a {@linkcode StreamStore}. Each change creates a new object.
 *
 * @typeParam V The value.
 */
export interface StreamState<V> {
  /** The latest item or reduced value. It is kept while the stream reconnects, and after it ends or fails. */
  readonly value: V;
  /** The stream's status. It is `"connecting"` at first, and after an interruption, when the value may be stale. */
  readonly status: "connecting" | "connected" | "ended" | "failed";
  /** Why the stream has failed, or why it is connecting again. It is a `CallError`, unless your own code threw it. */
  readonly error: Error | undefined;
  /** Whether the value lacks earlier events that `follow` asked for, because the server no longer has them. */
  readonly isTruncated: boolean;
}

/**
 * A reactive store that is fed by a stream. It is a Svelte readable store, and its first three functions are the
 * arguments of React's `useSyncExternalStore`. See {@linkcode streamStore} for an example.
 *
 * @typeParam V The value.
 */
export interface StreamStore<V> {
  /**
   * Subscribes to the store's state.
   *
   * @param listener Called immediately, and after each change. Items that arrive together cause one call.
   * @returns A function that unsubscribes.
   *
   * @example
   * ```ts
   * import { streamStore } from "@cinema/cinema/client";
   *
   * const store = streamStore(() => ReadableStream.from([1, 2]));
   * const unsubscribe = store.subscribe(({ status, value }) => console.log(status, value));
   * unsubscribe();
   * ```
   */
  subscribe(this: void, listener: (state: StreamState<V>) => void): () => void;
  /**
   * Returns the current state. It is the same object until the listeners are called again.
   *
   * @example
   * ```ts
   * import { streamStore } from "@cinema/cinema/client";
   * import { assertEquals } from "@std/assert";
   *
   * const store = streamStore(() => ReadableStream.from([1, 2]));
   * assertEquals(store.getSnapshot().status, "connecting");
   * ```
   */
  getSnapshot(this: void): StreamState<V>;
  /**
   * Returns the initial state, for rendering on a server and for hydration. It opens no stream.
   *
   * @example
   * ```ts
   * import { streamStore } from "@cinema/cinema/client";
   * import { assertEquals } from "@std/assert";
   *
   * const store = streamStore(() => ReadableStream.from([1, 2]));
   * assertEquals(store.getServerSnapshot().value, undefined);
   * ```
   */
  getServerSnapshot(this: void): StreamState<V>;
  /**
   * Opens the stream of a failed store again, and starts from the initial state. It does nothing unless the store has
   * failed. Call it when the cause may be gone, for example after the user has signed in again.
   *
   * @example
   * ```ts
   * import { streamStore } from "@cinema/cinema/client";
   * import { assertEquals } from "@std/assert";
   *
   * let attempts = 0;
   * const store = streamStore(() => ReadableStream.from([++attempts === 1 ? Promise.reject(new Error("No")) : 7]));
   * await new Promise((resolve) => {
   *   store.subscribe(({ status }) => status === "ended" ? resolve(status) : store.retry());
   * });
   * assertEquals(store.getSnapshot().value, 7);
   * ```
   */
  retry(this: void): void;
}

/**
 * Creates a store for React or Svelte whose value is the latest item of a stream, such as `live()` or `presence()`. It
 * is `undefined` at first.
 *
 * `open` is called when the store gets its first subscriber. After the last one has left, the stream is cancelled and
 * the store returns to its initial state. React's StrictMode opens one stream, and rendering on a server opens none. A
 * store that has failed starts again with {@linkcode StreamStore.retry}.
 *
 * @param open Opens the stream. For `follow()`, `subscribe()` and `output()`, use the overload with a reducer.
 *
 * @example
 * ```ts
 * import { streamStore } from "@cinema/cinema/client";
 * import { assertEquals } from "@std/assert";
 *
 * // In a page: streamStore(() => game.live({ type: "score" }))
 * const score = streamStore(() => ReadableStream.from([1, 2]));
 * await new Promise((resolve) => score.subscribe(({ status }) => status === "ended" && resolve(status)));
 * assertEquals(score.getSnapshot().value, 2);
 * ```
 */
export function streamStore<T>(
  open: () => ReadableStream<T> & { readonly ready?: undefined },
): StreamStore<T | undefined>;
/**
 * Creates a store for React or Svelte that reduces all items of a stream, such as `follow()`, `subscribe()` or
 * `output()`, to one value.
 *
 * `reduce` must not change the previous value. The store freezes the arrays, plain objects, maps and sets in `initial`
 * and in each value that it publishes, so a reducer that changes one fails the store with a `TypeError`. Objects of
 * other classes are not frozen.
 *
 * @param open Opens the stream when the store gets its first subscriber.
 * @param reduce Returns the next value. It is not called for a reset. If it throws, the store fails with that error.
 * @param initial The value before the first item, and after each reset.
 *
 * @example
 * ```ts
 * import { streamStore } from "@cinema/cinema/client";
 * import { assertEquals } from "@std/assert";
 *
 * // In a page: streamStore(() => room.follow(), (lines, { event }) => [...lines, event], [])
 * const sum = streamStore(() => ReadableStream.from([1, 2]), (sum, item) => sum + item, 0);
 * await new Promise((resolve) => sum.subscribe(({ status }) => status === "ended" && resolve(status)));
 * assertEquals(sum.getSnapshot().value, 3);
 * ```
 */
export function streamStore<T, V>(
  open: () => ReadableStream<T>,
  reduce: (value: V, item: Exclude<T, { readonly kind: "reset" } | { readonly type: "reset" }>) => V,
  initial: V,
): StreamStore<V>;
export function streamStore(
  open: () => ReadableStream,
  reduce?: (value: unknown, item: unknown) => unknown,
  initial?: unknown,
): StreamStore<unknown> {
  freeze(initial);
  const first: State = { value: initial, status: "connecting", error: undefined, isTruncated: false };
  /** A listener that subscribes twice has two entries. */
  const subscribers = new Set<{ readonly listener: (state: State) => void }>();
  let [published, latest] = [first, first];
  let cancelTimer: (() => void) | undefined;
  let stop: (() => void) | undefined;

  function change(changes: Partial<State>): void {
    if (Object.entries(changes).every(([name, value]) => Object.is(latest[name as keyof State], value))) return;
    latest = { ...latest, ...changes };
    // Items that arrive together cause one render.
    cancelTimer ??= webPlatform.schedule(0, () => {
      cancelTimer = undefined;
      published = latest;
      if (reduce) freeze(published.value);
      for (const subscriber of [...subscribers]) if (subscribers.has(subscriber)) subscriber.listener(published);
    });
  }

  /**
   * Opens or cancels the stream, a microtask after the subscribers change. The delay keeps the stream when React's
   * StrictMode unsubscribes and resubscribes, and opens none when server-side Svelte does the reverse.
   */
  function adjust(): void {
    if (subscribers.size > 0) stop ??= read({ open, reduce, initial }, change);
    else {
      stop?.();
      cancelTimer?.();
      stop = cancelTimer = undefined;
      published = latest = first;
    }
  }

  return {
    subscribe(listener) {
      const subscriber = { listener };
      listener(published);
      subscribers.add(subscriber);
      queueMicrotask(adjust);
      return () => void (subscribers.delete(subscriber) && queueMicrotask(adjust));
    },
    getSnapshot: () => published,
    getServerSnapshot: () => first,
    retry() {
      if (latest.status !== "failed") return;
      stop = undefined;
      change(first);
      queueMicrotask(adjust);
    },
  };
}

type State = StreamState<unknown>;

/** Opens a stream, and reports how its state changes until the returned function is called. */
function read(
  { open, reduce, initial }: { open(): ReadableStream; reduce: Reduce | undefined; initial: unknown },
  change: (changes: Partial<State>) => void,
): () => void {
  let reader: ReadableStreamDefaultReader | undefined;
  let isOver = false;
  const report = (changes: Partial<State>) => isOver || change(changes);
  const end = (changes: Partial<State> = {}) => {
    report(changes);
    isOver = true;
    // Cancelling a failed stream rejects with the error that was already reported.
    Promise.allSettled([reader?.cancel()]);
  };
  const pump = async () => {
    let isObserved = false;
    const stream = observing(open, (subscription, link) => {
      // Only the first subscription sets the status. A second one comes from `follow` with `onPresence`.
      if (!isObserved) reportConnection(subscription, link, report);
      isObserved = true;
    });
    reader = stream.getReader();
    const hasResets = "ready" in stream;
    if (hasResets && reduce === undefined) {
      throw new TypeError(
        "Cannot keep only the latest item of follow() or output(): pass a reducer and an initial value. " +
          "The same goes for subscribe()",
      );
    }
    if (!isObserved) report({ status: "connected" });
    for (let value = initial;;) {
      const { done, value: item } = await reader.read();
      if (done || isOver) return;
      if (hasResets && (item.kind ?? item.type) === "reset") {
        report({ value: value = initial, isTruncated: item.isTruncated === true });
      } else report({ value: value = reduce ? reduceFrozen(reduce, value, item) : item });
    }
  };
  pump().then(() => end({ status: "ended", error: undefined }), (error) => end({ status: "failed", error }));
  return () => end();
}

/** Makes a subscription report when it is interrupted, and when it works again. */
function reportConnection(subscription: FrameConsumer, link: Link, report: (changes: Partial<State>) => void): void {
  const { begin, receive, interrupt } = subscription;
  const connected = () => report({ status: "connected", error: undefined });
  subscription.begin = () => {
    // The gateway confirms any other subscription with a frame, but an output stays silent until there is an item.
    if (subscription.isFinite) connected();
    return begin();
  };
  subscription.receive = (...frame) => {
    connected();
    receive(...frame);
  };
  subscription.interrupt = (failure) => {
    interrupt?.(failure);
    // Wait a microtask, because the link sets `trouble` only after it has interrupted its subscriptions.
    queueMicrotask(() => {
      const why = failure ?? link.trouble;
      report({ status: "connecting", error: why && new CallError(why.outcome, why.message, why.detail) });
    });
  };
}
