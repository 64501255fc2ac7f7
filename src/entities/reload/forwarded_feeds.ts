/**
 * Subscriptions that continue in the next generation after a hot reload.
 * @module
 */

import type { SendOptions } from "../../actor/addr.ts";
import type { AnyMessage } from "../../actor/message.ts";
import { checkKey, type Kind } from "../../keyed/kind.ts";
import type { ChangeSink } from "../../durable/feed/feed.ts";
import {
  checkStart,
  type EventSubscription,
  type FeedReaders,
  type FeedSubscription,
  type FeedSubscriptions,
  type PresenceSubscription,
  type SubscriptionStart,
} from "../../durable/feed/feed_subscriptions.ts";
import type { PresenceSink } from "../../durable/feed/presence.ts";
import type { EventSink, Sink } from "../../durable/feed/reader.ts";
import type { ReloadRoutes } from "./reload_routes.ts";
import type { Generation } from "./generation.ts";

/** Forwards subscriptions to the entities that currently serve the store, across hot reloads. */
export class ForwardedFeeds implements FeedReaders {
  readonly #routes: ReloadRoutes;

  constructor(routes: ReloadRoutes) {
    this.#routes = routes;
  }

  get isClosed(): boolean {
    return !this.#routes.isBetween && this.#routes.core.feeds.isClosed;
  }

  get failure(): Error | undefined {
    return this.#routes.core.feeds.failure;
  }

  /** Checks against the original core, because `state` is a class from the code that opened these entities. */
  checkFollowable(kind: Kind, state: abstract new (...args: never) => object): void {
    this.#routes.own.feeds.checkFollowable(kind, state);
  }

  follow(kind: Kind, key: string, start: SubscriptionStart, sink: EventSink): EventSubscription {
    checkStart(kind, start);
    let { after } = start;
    const subscription = new ReloadableSubscription(this.#routes, { kind, key, sink }, (feeds, ended) => {
      return feeds.follow(
        kind,
        key,
        { ...start, after },
        {
          room: () => sink.room(),
          events: (batch, version) => (after = batch.cursor, sink.events(batch, version)),
          reset: (isTruncated) => (after = undefined, sink.reset(isTruncated)),
          ended,
        },
      );
    });
    return { wake: () => subscription.current?.wake(), close: () => subscription.close() };
  }

  /** Presence does not survive a hot reload: the subscription ends, and the client joins again. */
  join(kind: Kind, key: string, text: string | undefined, sink: PresenceSink): Omit<PresenceSubscription, "id"> {
    const subscription = new ReloadableSubscription(
      this.#routes,
      { kind, key, sink },
      (feeds) => feeds.join(kind, key, text, sink),
    );
    return {
      set: (next) => (text = next, subscription.current?.set(next)),
      whole: () => subscription.current!.whole(),
      close: () => subscription.close(),
    };
  }

  watch(kind: Kind, key: string, sink: ChangeSink): FeedSubscription {
    return new ReloadableSubscription(this.#routes, { kind, key, sink }, (feeds, ended) => {
      return feeds.watch(kind, key, { changed: () => sink.changed(), published: sink.published, ended });
    });
  }

  query(kind: Kind, key: string, message: AnyMessage, options?: SendOptions): Promise<unknown> {
    const routes = this.#routes;
    return routes.call(kind.name, options, (on) => {
      return routes.replyFrom(on, on.core.feeds.query(kind, key, routes.messageFor(on, message), options));
    });
  }
}

/** A subscription that survives hot reloads. It subscribes once its kind is hosted, and again after each reload. */
class ReloadableSubscription<S extends FeedSubscription> implements FeedSubscription {
  current: S | undefined;
  readonly #routes: ReloadRoutes;
  readonly #kind: string;
  readonly #sink: Sink;
  readonly #subscribe: (feeds: FeedSubscriptions, ended: Sink["ended"]) => S;
  #generation: Generation | undefined;
  #isClosed = false;

  constructor(
    routes: ReloadRoutes,
    { kind, key, sink }: { readonly kind: Kind; readonly key: string; readonly sink: Sink },
    subscribe: (feeds: FeedSubscriptions, ended: Sink["ended"]) => S,
  ) {
    checkKey(key);
    this.#routes = routes;
    this.#kind = kind.name;
    this.#sink = sink;
    this.#subscribe = subscribe;
    this.#open();
  }

  close(): void {
    this.#isClosed = true;
    this.current?.close();
  }

  #open(): void {
    if (this.#isClosed) return;
    const delay = this.#routes.delayOf(this.#kind);
    if (delay !== undefined) return this.#openAfter(delay);
    const generation = this.#routes.current;
    if (generation === this.#generation) return this.#sink.ended();
    this.#generation = generation;
    this.current = this.#subscribe(generation.core.feeds, (error) => {
      if (error !== undefined || !generation.isReplaced) return this.#sink.ended(error);
      this.#openAfter(Promise.resolve());
    });
  }

  #openAfter(delay: Promise<void>): void {
    delay.then(() => this.#open()).catch((error) => this.#isClosed || this.#sink.ended(error));
  }
}
