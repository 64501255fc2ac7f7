/**
 * Routes each call to the generation that currently serves the store, across hot reloads.
 * @module
 */

import type { SendOptions, SendResult, TrySendResult } from "../../actor/addr.ts";
import { systemClock } from "../../base/clock.ts";
import { CinemaError } from "../../base/cinema_error.ts";
import { onAbort } from "../../base/waiting/abort_listeners.ts";
import { Delay } from "../../base/waiting/delay.ts";
import { ignore } from "../../base/waiting/ignore.ts";
import { warn } from "../../base/log.ts";
import type { AnyMessage } from "../../actor/message.ts";
import { Delivery } from "../../keyed/delivery.ts";
import { declarationCount } from "../../keyed/declarations.ts";
import type { Kind } from "../../keyed/kind.ts";
import type { EntitiesCore, ProjectionArgs } from "../core.ts";
import type { CoreRoutes } from "../routes.ts";
import type { ListItem, ListRange, ReadList } from "../keyed/routes.ts";
import type { Projection } from "../../durable/projection/projection.ts";
import type { Mailboxes, Operation, OperationRoutes } from "../../keyed/routes.ts";
import { kindOf } from "../../keyed/entity_id.ts";
import type { IndexRange } from "../../durable/index/range.ts";
import type { WorkflowOperation } from "../../workflow/run/operations.ts";
import { throwWithOwnClass, withOwnClasses } from "./value_transfer.ts";
import { DuplicateDeclarationCheck } from "./declared_twice.ts";
import { ForwardedFeeds } from "./forwarded_feeds.ts";
import type { Generation } from "./generation.ts";
import type { OpenStore } from "./open_store.ts";
import { metaOf } from "../../actor/meta.ts";

/** The operations that only wait for a workflow, possibly forever. They are reissued after a hot reload. */
const WAIT_OPERATIONS: readonly string[] = ["wait", "reply"] satisfies WorkflowOperation["name"][];

/**
 * The routes of entities that were opened without a system, and so support hot reload. They own the generation that
 * they opened, but send calls to the latest one.
 */
export class ReloadRoutes implements CoreRoutes, OperationRoutes, Mailboxes {
  readonly own: EntitiesCore;
  readonly actors: OperationRoutes = this;
  readonly feeds: ForwardedFeeds;
  readonly #openStore: OpenStore;
  readonly #ownGeneration: Generation;
  readonly #duplicateCheck: DuplicateDeclarationCheck;
  #closing: Promise<void> | undefined;
  /** Set once these entities have closed. From then on they do not follow hot reloads. */
  #isReleased = false;

  constructor(openStore: OpenStore, own: Generation) {
    this.#openStore = openStore;
    this.#ownGeneration = own;
    this.#duplicateCheck = new DuplicateDeclarationCheck(own);
    this.own = own.core;
    this.feeds = new ForwardedFeeds(this);
  }

  get current(): Generation {
    return this.#isReleased ? this.#ownGeneration : this.#openStore.latest;
  }

  get core(): EntitiesCore {
    return this.current.core;
  }

  /**
   * The original core, until a reload replaces it. It is not simply `core`, because during `next build` the current
   * core closes again after a moment, while the program may keep its system, store or node.
   */
  get lasting(): EntitiesCore {
    return this.#ownGeneration.isReplaced || this.#openStore.isGuest ? this.core : this.own;
  }

  get isBetween(): boolean {
    return !this.#isReleased && this.#openStore.isBetween;
  }

  expects(kind: string): boolean {
    return this.#openStore.expects(kind);
  }

  host(kind: Kind, host: (core: EntitiesCore) => void): void {
    this.#duplicateCheck.hosted(kind);
    this.#install(`host "${kind.name}"`, ({ core, hostedAfter }) => {
      host(core);
      hostedAfter.set(kind.name, declarationCount());
    });
  }

  project(args: ProjectionArgs): Projection {
    const { name } = args;
    const projection = this.#install(`start the projection "${name}"`, ({ core }) => core.project(args)) ??
      stoppedProjection(name);
    return this.#openStore.projectionFor?.(projection) ?? projection;
  }

  addressed(kind: Kind): void {
    this.#duplicateCheck.check(kind);
  }

  successorOf(core: object): Promise<void> | undefined {
    if (this.#isReleased) return undefined;
    if (core !== this.core) return Promise.resolve();
    // A topic has no kind that must be hosted first.
    return this.isBetween ? this.#openStore.delayOf("") : undefined;
  }

  close(timeoutMs?: number): Promise<void> {
    if (this.#closing !== undefined) this.#ownGeneration.close(timeoutMs);
    return this.#closing ??= this.#openStore.close(this.#ownGeneration, timeoutMs).finally(() =>
      this.#isReleased = true
    );
  }

  /** Returns a promise to wait for if a reload delays calls to this kind; see {@linkcode OpenStore.delayOf}. */
  delayOf(kind: string): Promise<void> | undefined {
    if (this.#isReleased) return undefined;
    const delay = this.#openStore.delayOf(kind);
    // A schedule's address or an output's reader may predate a hot reload, and built-in kinds are hosted only on
    // demand.
    return delay ?? (kind.startsWith("cinema.") ? this.core.builtIns.found(kind) : undefined);
  }

  call<R>(kind: string, options: SendOptions | undefined, call: (target: Generation) => Promise<R>): Promise<R> {
    if (this.delayOf(kind) === undefined) return this.current.track(call);
    return this.#whenServed(kind, options, (generation) => generation.track(call));
  }

  /** Converts a reply from the generation `target` to the classes of the code that opened these entities. */
  replyFrom(target: Generation, reply: Promise<unknown>): Promise<unknown> {
    return this.#hasOtherClasses(target) ? reply.then(withOwnClasses, throwWithOwnClass) : reply;
  }

  /** Converts a message to the library classes and user classes of the generation `target`. */
  messageFor(target: Generation, message: AnyMessage): AnyMessage {
    if (message instanceof Delivery) return target.adopt(this.messageFor(target, message.message), message.origin);
    return this.#hasOtherClasses(target) ? target.withOwnClasses(message, metaOf(message)) : message;
  }

  async *list<O extends ListRange, T extends ListItem>(
    kind: Kind,
    options: O,
    read: ReadList<EntitiesCore, O, T>,
    wait?: SendOptions,
  ): AsyncIterableIterator<T> {
    let reading: { readonly on: Generation; readonly items: AsyncIterator<T> } | undefined;
    let last: T | undefined;
    for (let count = 0;; count++) {
      const next = await this.call(kind.name, wait, (target) => {
        if (reading?.on !== target) {
          reading = { on: target, items: read(target.core, resumedOptions(options, last, count)) };
        }
        return reading.items.next();
      });
      if (next.done) return;
      yield last = next.value;
    }
  }

  to(): Mailboxes {
    return this;
  }

  send(entityId: string, message: AnyMessage, options?: SendOptions): Promise<unknown> {
    return this.call(kindOf(entityId), options, (target) => {
      return this.replyFrom(
        target,
        target.core.home.to(entityId).send(entityId, this.messageFor(target, message), options),
      );
    });
  }

  doSend(entityId: string, message: AnyMessage, options?: SendOptions): Promise<SendResult> {
    return this.call(
      kindOf(entityId),
      options,
      (target) => target.core.home.to(entityId).doSend(entityId, this.messageFor(target, message), options),
    );
  }

  trySend(entityId: string, message: AnyMessage): TrySendResult {
    const delay = this.delayOf(kindOf(entityId))?.catch(ignore("A call that can wait gets the error"));
    if (delay !== undefined) return "full";
    return this.current.core.home.to(entityId).trySend(entityId, this.messageFor(this.current, message));
  }

  async operate<O extends Operation>(entityId: string, operation: O, options?: SendOptions): Promise<unknown> {
    const operate = ({ core }: Generation) => core.home.operate(entityId, operation, options);
    if (!WAIT_OPERATIONS.includes(operation.name)) return await this.call(kindOf(entityId), options, operate);
    const wait = (target: Generation): Promise<unknown> =>
      operate(target).catch((error) => {
        if (!target.isReplaced) throw error;
        return this.#whenServed(
          kindOf(entityId),
          options,
          (next) => next === target ? Promise.reject(error) : wait(next),
        );
      });
    return await this.#whenServed(kindOf(entityId), options, wait);
  }

  /**
   * Hosts a kind or starts a projection in the generation that these entities opened. If a reload has replaced that
   * generation, it only logs a warning, because old code must not replace new code.
   */
  #install<R>(action: string, install: (into: Generation) => R): R | undefined {
    if (!this.#ownGeneration.isReplaced || this.#closing !== undefined) {
      return this.#openStore.install(this.#ownGeneration, install);
    }
    // Only warn: throwing would fail a Next.js module just because another copy of it was loaded concurrently.
    warn(
      "entities-replaced",
      "Entities.open()",
      `Did not ${action}: a later Entities.open() has replaced these entities, and its code runs instead`,
    );
    return undefined;
  }

  /** Whether a generation runs another load of the program's modules. */
  #hasOtherClasses(target: Generation): boolean {
    return target !== this.#ownGeneration && (this.#ownGeneration.isReplaced || this.#openStore.isGuest === true);
  }

  /**
   * Runs `call` once its kind is served. After a timeout, `call` runs anyway, so that the caller gets the current
   * generation's error.
   */
  async #whenServed<R>(
    kind: string,
    options: SendOptions | undefined,
    call: (target: Generation) => Promise<R>,
  ): Promise<R> {
    let change = this.delayOf(kind);
    if (change === undefined) return await call(this.current);
    const { timeout = Infinity, signal } = options ?? {};
    const givenUp = Promise.withResolvers<true>();
    const limit = timeout < Infinity ? new Delay(systemClock, timeout) : undefined;
    limit?.over.then(() => givenUp.resolve(true));
    const removeAbortListener = signal && onAbort(signal, () => givenUp.resolve(true));
    try {
      while (change !== undefined && !await Promise.race([change, givenUp.promise])) change = this.delayOf(kind);
    } finally {
      limit?.end();
      removeAbortListener?.();
    }
    signal?.throwIfAborted();
    return await call(this.current);
  }
}

/** The options that continue a list after `count` items. */
function resumedOptions<O extends ListRange>(
  options: O,
  last: ListItem | undefined,
  count: number,
): O {
  if (last === undefined) return options;
  const position = typeof last === "string" ? last : "cursor" in last ? last.cursor : last.key;
  return {
    ...options,
    ["index" in options && (options as IndexRange).reverse ? "before" : "after"]: position,
    limit: (options.limit ?? Infinity) - count,
  };
}

function stoppedProjection(name: string): Projection {
  return {
    name,
    status: { toldId: 0 },
    caughtUp: () => Promise.reject(new CinemaError(`Cannot wait for "${name}": its entities have been replaced`)),
    skip: () => false,
    [Symbol.asyncDispose]: () => Promise.resolve(),
  };
}
