/**
 * Opens the store and the node that a path or a URL stands for.
 * @module
 */

import type { ActorSystem } from "../../actor/system.ts";
import type { CloseDeadline } from "../../keyed/close_deadline.ts";
import type { EntityNode } from "../../sharding/protocol/peers.ts";
import type { Store } from "../../store/store.ts";
import { platform } from "./server_platform.ts";
import type { StoreLocation } from "./store_location.ts";
import { MemoryStore } from "../../store/memory/store.ts";

/** Options for {@linkcode Entities.open} with a path or a URL. */
export interface OpenOptions {
  /**
   * On PostgreSQL, the `"host"` or `"host:port"` at which the other replicas reach this one, or `false` to open no
   * port. A replica never listens on a public address unless you name one here. SQLite ignores it.
   *
   * With `false` it opens no port, and talks to the others through the database, for platforms whose instances cannot
   * connect to each other. Its calls are slower, and if it is killed, its actors wait up to 10 s for its lease to end.
   *
   * @default {a free port of the private address that leads to the database, or else of 127.0.0.1}
   */
  readonly listen?: string | false | undefined;
  /**
   * On PostgreSQL, a function that returns the password for each new connection, such as an IAM token or a secret that
   * rotates. It replaces the password of the URL. If it throws, the connection is tried again. SQLite ignores it.
   */
  readonly password?: (() => string | Promise<string>) | undefined;
  /**
   * Whether the process survives unhandled rejections that cannot be traced to an actor. The value is passed to the
   * `ActorSystem`. Set it in a service, and declare the entities with `await using`.
   *
   * @default {false}
   */
  readonly surviveUnhandledRejections?: boolean | undefined;
}

/** The state of an `Entities.open` call in progress. */
export interface PendingOpen {
  readonly options: OpenOptions;
  readonly system: ActorSystem;
  /** Resources to close in reverse order after the entities, or if opening fails. */
  readonly parts: AsyncDisposableStack;
  /** Opens the entities, and returns the deadline that their `close` will set. Call it once. */
  openEntities(on: { readonly store: Store; readonly node?: EntityNode }): Promise<CloseDeadline>;
}

/** Opens a client, a store, a node and the entities on a `postgres://` URL. */
export type OpenReplica = (url: string, opening: PendingOpen) => Promise<void>;

/** Opens the store, the node if there is one, and the entities. */
export async function openParts(where: StoreLocation, opening: PendingOpen): Promise<void> {
  if (where.is === "postgres") return await (await platform.loadReplica())(where.url, opening);
  const store = opening.parts.use(where.is === "memory" ? new MemoryStore() : await platform.openSqlite(where.path));
  await opening.openEntities({ store });
}
