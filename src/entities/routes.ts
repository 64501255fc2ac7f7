/**
 * Routes the calls of an `Entities` to the `EntitiesCore` that implements them. The routes in this file always use the
 * same core, while those in `reload/` switch to the new core after a hot reload.
 * @module
 */

import type { FeedReaders } from "../durable/feed/feed_subscriptions.ts";
import type { Projection } from "../durable/projection/projection.ts";
import type { OperationRoutes } from "../keyed/routes.ts";
import type { EntitiesCore, ProjectionArgs } from "./core.ts";
import { fixedKeyedRoutes, type KeyedRoutes } from "./keyed/routes.ts";

/** Directs the calls of one `Entities` to the core that currently serves them. */
export interface CoreRoutes extends KeyedRoutes<EntitiesCore> {
  /** The core that was opened with these routes. */
  readonly own: EntitiesCore;
  /** The routes of the HTTP request for which all calls are made, if there is one. */
  readonly request?: OperationRoutes | undefined;
  readonly feeds: FeedReaders;
  /** Whether a reload is in progress, so that a new core will serve calls even if `core` has closed. */
  readonly isBetween: boolean;
  /** Whether `core` has not hosted this kind yet, but is about to. */
  expects(kind: string): boolean;
  project(args: ProjectionArgs): Projection;
}

/** The routes to a core that is never replaced. */
export function fixedRoutes(core: EntitiesCore, request?: OperationRoutes): CoreRoutes {
  return {
    ...fixedKeyedRoutes(core),
    own: core,
    actors: request ?? core.home,
    request,
    feeds: core.feeds,
    isBetween: false,
    expects: () => false,
    project: (args) => core.project(args),
  };
}
