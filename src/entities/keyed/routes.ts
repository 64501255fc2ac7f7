/**
 * Routes the calls of an `Entities` to the core that implements them.
 * @module
 */

import type { SendOptions } from "../../actor/addr.ts";
import type { Kind } from "../../keyed/kind.ts";
import type { OperationRoutes } from "../../keyed/routes.ts";
import type { KeyedCore } from "./core.ts";

/** An item of a paginated list: a key, or an object with a key or a cursor, from which the list can be resumed. */
export type ListItem = string | { readonly cursor: string } | { readonly key: string };

/** The options of a paginated list. */
export interface ListRange {
  readonly limit?: number | undefined;
}

export type ReadList<C, O, T> = (core: C, options: O) => AsyncIterableIterator<T>;

/** Directs the calls of one `Entities` to the core that currently serves them. */
export interface KeyedRoutes<C extends KeyedCore = KeyedCore> {
  /** The core that serves calls now. */
  readonly core: C;
  /**
   * The core whose system, store and node the program sees. The program may keep references to them, so this is not a
   * core that closes after a moment, as those of `next build` do.
   */
  readonly lasting: C;
  readonly actors: OperationRoutes;
  /** Runs `call` once a core serves the kind. A hot reload waits for the call before it replaces that core. */
  call<R>(
    kind: string,
    options: SendOptions | undefined,
    call: (on: { readonly core: C }) => Promise<R>,
  ): Promise<R>;
  /**
   * Reads a list. If the core is replaced meanwhile, the rest is read from the next core, and `wait` limits the wait
   * for that core.
   */
  list<O extends ListRange, T extends ListItem>(
    kind: Kind,
    options: O,
    read: ReadList<C, O, T>,
    wait?: SendOptions,
  ): AsyncIterableIterator<T>;
  /** Calls `host` with each core that is to run the kind. */
  host(kind: Kind, host: (core: C) => void): void;
  /** Called with the kind whenever an address is created, to detect stale or duplicate declarations. */
  addressed?(kind: Kind): void;
  /** See `TopicRoutes.successorOf`. */
  successorOf?(core: object): Promise<void> | undefined;
  /** Closes what was opened with these routes. */
  close(timeoutMs?: number): Promise<void>;
}

/** The routes to a core that is never replaced. */
export function fixedKeyedRoutes<C extends KeyedCore>(core: C): KeyedRoutes<C> {
  return {
    core,
    lasting: core,
    actors: core.home,
    call: (_kind, _options, call) => call({ core }),
    list: (_kind, options, read) => read(core, options),
    host: (_kind, host) => host(core),
    close: (timeoutMs) => core.close({ timeoutMs }),
  };
}
