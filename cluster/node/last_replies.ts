/**
 * Decides how long the notice of an actor waits after its node has left: for each reply that may be that actor's.
 *
 * An actor may have several names, such as its own and that of a group, so the node that has left is asked who has
 * each. Other received addresses belong to other actors. But a node cannot tell which name the actor of a received
 * address has, so each name waits for all addresses, and each address for all names.
 * @module
 */

import type { RemoteClient } from "../../remote/mod.ts";
import { contextsOf, isToken } from "../../remote/spi.ts";
import type { Clock } from "../../src/actor/spi.ts";

/** Resolves after the last replies of the actor that has this name, or this token of a received address. */
export type LastReplies = (name: string) => Promise<void>;

/** Follows the open messages of a client that accepts no new ones. */
export function lastRepliesOf(client: RemoteClient, clock: Clock): LastReplies {
  const contexts = contextsOf(client);
  const targets = contexts.flatMap(({ outbox }) => [...outbox.targets]).filter((one) =>
    one.awaitsReplies && !one.isService
  );
  const replied = (some: typeof targets = []) => Promise.all(some.map((target) => target.replied()));
  const { named = [], received = [] } = Object.groupBy(targets, ({ name }) => isToken(name) ? "received" : "named");
  const byToken = Map.groupBy(received, ({ name }) => name);
  const [ofNames, ofAddresses] = [replied(named), replied(received)];

  const actors = new Map<string, Promise<string>>();
  const actorOf = (name: string): Promise<string> => {
    if (!actors.has(name)) actors.set(name, contexts[0]!.watches.actorOf(name));
    return actors.get(name)!;
  };
  let byActor: Promise<Map<string, typeof targets>> | undefined;
  const ofActorWith = async (name: string): Promise<unknown> => {
    byActor ??= Promise.all(named.map((target) => actorOf(target.name)))
      .then((found) => Map.groupBy(named, (_, index) => found[index]!));
    const [actor, groups] = await Promise.all([actorOf(name), byActor]);
    return replied(groups.get(actor));
  };

  return async (name) => {
    if (isToken(name)) await Promise.all([replied(byToken.get(name)), ofNames]);
    // Once all names have replied, the node's answer is no longer needed.
    else await Promise.all([named.length > 0 && Promise.race([ofActorWith(name), ofNames]), ofAddresses]);
    // The askers must get their replies before a watcher gets its notice.
    await clock.yield();
  };
}
