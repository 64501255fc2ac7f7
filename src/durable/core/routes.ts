/**
 * How the calls of an `Entities` reach a core. The routes in this file always lead to the same one; those of
 * `../reload/` follow a hot reload to the next.
 * @module
 */

import type { SendOptions } from "../../addr.ts";
import type { Kind } from "../common/kind.ts";
import type { FeedReaders } from "../feed/feed_subscriptions.ts";
import type { Projection } from "../host/projection.ts";
import type { OperationRoutes } from "../host/routes.ts";
import type { IndexRange } from "../index/range.ts";
import type { ListOptions } from "../workflow/index/list.ts";
import type { EntitiesCore, KeysOptions, ProjectionArgs } from "./core.ts";

/** An item of a list, which says where the list continues. */
export type ListItem = string | { readonly cursor: string };

/** Reads a list from a core. */
export type ReadList<O, T> = (core: EntitiesCore, options: O) => AsyncIterableIterator<T>;

/** The routes of one `Entities`. */
export interface CoreRoutes {
  /** The core that serves calls now. */
  readonly core: EntitiesCore;
  /** The core that was opened with these routes. */
  readonly own: EntitiesCore;
  /** The core whose system, store and node the program may keep. */
  readonly lasting: EntitiesCore;
  readonly actors: OperationRoutes;
  readonly feeds: FeedReaders;
  /** Whether a successor will serve the calls, even if `core` has closed. */
  readonly isBetween: boolean;
  /** Whether `core` has not hosted this kind yet, but is about to. */
  expects(kind: string): boolean;
  /** Makes a call once its kind is served. The core answers it before it is replaced. */
  call<R>(
    kind: string,
    options: SendOptions | undefined,
    call: (on: { readonly core: EntitiesCore }) => Promise<R>,
  ): Promise<R>;
  /** Reads a list. If the core is replaced meanwhile, the rest is read from the next. */
  list<O extends KeysOptions | ListOptions | IndexRange, T extends ListItem>(
    kind: Kind,
    options: O,
    read: ReadList<O, T>,
  ): AsyncIterableIterator<T>;
  /** Calls `host` with each core that is to run the kind. */
  host(kind: Kind, host: (core: EntitiesCore) => void): void;
  project(args: ProjectionArgs): Projection;
  /** Hears of the kind of each address that is made. */
  addressed?(kind: Kind): void;
  /** Closes what was opened with these routes. */
  close(timeoutMs?: number): Promise<void>;
}

/** The routes to a core that is never replaced. */
export function fixedRoutes(core: EntitiesCore): CoreRoutes {
  return {
    core,
    own: core,
    lasting: core,
    actors: core.home,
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
