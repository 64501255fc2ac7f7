/**
 * Decides how long the notice of an actor waits after its node has left: for each reply that may be that actor's.
 *
 * Other names belong to other actors, and so do other received addresses. But a node cannot tell which name the actor
 * of a received address has, so each name waits for all addresses, and each address for all names.
 * @module
 */

import type { RemoteClient } from "../../remote/mod.ts";
import { contextsOf, isToken } from "../../remote/spi.ts";
import type { Clock } from "../../src/actor/spi.ts";

/** Resolves after the last replies of the actor that has this name, or this token of a received address. */
export type LastReplies = (name: string) => Promise<void>;

/** Follows the open messages of a client that accepts no new ones. */
export function lastRepliesOf(client: RemoteClient, clock: Clock): LastReplies {
  const targets = contextsOf(client).flatMap(({ outbox }) => [...outbox.targets]).filter((one) => !one.isService);
  const answered = (some: typeof targets) => Promise.all(some.map((target) => target.replied()));
  const byName = Map.groupBy(targets, ({ name }) => name);
  const ofAddresses = answered(targets.filter(({ name }) => isToken(name)));
  const ofNames = answered(targets.filter(({ name }) => !isToken(name)));
  return async (name) => {
    await answered(byName.get(name) ?? []);
    await (isToken(name) ? ofNames : ofAddresses);
    // The askers must get their replies before a watcher gets its notice.
    await clock.yield();
  };
}
