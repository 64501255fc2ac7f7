/**
 * Routes the calls of an `Entities` to the `EntitiesCore` that implements them. The routes in this file always use the
 * same core, while those in `./reload/` switch to the new core after a hot reload.
 * @module
 */

import type { SendOptions } from "../actor/addr.ts";
import type { Kind } from "../keyed/kind.ts";
import type { FeedReaders } from "../durable/feed/feed_subscriptions.ts";
import type { Projection } from "../durable/projection/projection.ts";
import type { OperationRoutes } from "../keyed/routes.ts";
import type { IndexRange } from "../durable/index/range.ts";
import type { ListOptions } from "../workflow/index/list.ts";
import type { EntitiesCore, KeysOptions, ProjectionArgs } from "./core.ts";

/** An item of a paginated list: a key, or an object with a key or a cursor, from which the list can be resumed. */
export type ListItem = string | { readonly cursor: string } | { readonly key: string };

export type ReadList<O, T> = (core: EntitiesCore, options: O) => AsyncIterableIterator<T>;

/** Directs the calls of one `Entities` to the core that currently serves them. */
export interface CoreRoutes {
  /** The core that serves calls now. */
  readonly core: EntitiesCore;
  /** The core that was opened with these routes. */
  readonly own: EntitiesCore;
  /**
   * The core whose system, store and node the program sees. The program may keep references to them, so this is not a
   * core that closes after a moment, as those of `next build` do.
   */
  readonly lasting: EntitiesCore;
  readonly actors: OperationRoutes;
  /** The routes of the HTTP request for which all calls are made, if there is one. */
  readonly request?: OperationRoutes | undefined;
  readonly feeds: FeedReaders;
  /** Whether a reload is in progress, so that a new core will serve calls even if `core` has closed. */
  readonly isBetween: boolean;
  /** Whether `core` has not hosted this kind yet, but is about to. */
  expects(kind: string): boolean;
  /** Runs `call` once a core serves the kind. A hot reload waits for the call before it replaces that core. */
  call<R>(
    kind: string,
    options: SendOptions | undefined,
    call: (on: { readonly core: EntitiesCore }) => Promise<R>,
  ): Promise<R>;
  /**
   * Reads a list. If the core is replaced meanwhile, the rest is read from the next core, and `wait` limits the wait
   * for that core.
   */
  list<O extends KeysOptions | ListOptions | IndexRange, T extends ListItem>(
    kind: Kind,
    options: O,
    read: ReadList<O, T>,
    wait?: SendOptions,
  ): AsyncIterableIterator<T>;
  /** Calls `host` with each core that is to run the kind. */
  host(kind: Kind, host: (core: EntitiesCore) => void): void;
  project(args: ProjectionArgs): Projection;
  /** Called with the kind whenever an address is created, to detect stale or duplicate declarations. */
  addressed?(kind: Kind): void;
  /** Closes what was opened with these routes. */
  close(timeoutMs?: number): Promise<void>;
}

/** The routes to a core that is never replaced. */
export function fixedRoutes(core: EntitiesCore, request?: OperationRoutes): CoreRoutes {
  return {
    core,
    own: core,
    lasting: core,
    actors: request ?? core.home,
    request,
    feeds: core.feeds,
    isBetween: false,
    expects: () => false,
    call: (_kind, _options, call) => call({ core }),
    list: (_kind, options, read) => read(core, options),
    host: (_kind, host) => host(core),
    project: (args) => core.project(args),
    close: (timeoutMs) => core.close({ timeoutMs }),
  };
}
