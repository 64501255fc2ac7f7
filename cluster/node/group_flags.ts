/**
 * Flags the actors of groups that are stopping or wait for a restart, so that senders choose others. Such an actor
 * keeps its own entry, because watchers take the removal for its end. A flag is a hidden entry of the directory.
 * @module
 */

import { CinemaError } from "../../mod.ts";
import type { Location } from "../directory/entry.ts";
import type { CoreEffect, NodeStateMachine } from "./core.ts";
import { offerName } from "./services.ts";

/** An actor that is `"stopping"` gives up its routing keys. One in a long `"backoff"` keeps them. */
export const GROUP_FLAGS = ["stopping", "backoff"] as const;

/** One of {@linkcode GROUP_FLAGS}. */
export type GroupFlag = typeof GROUP_FLAGS[number];

/** Sets a flag of an actor of this node. */
export function setFlag(core: NodeStateMachine, actor: Location, flag: GroupFlag, now: number): CoreEffect[] {
  try {
    return core.register(flagNameOf(actor, flag), flag, true, now);
  } catch (error) {
    // A node that has `maxEntries` names must still be able to stop and restart its actors.
    if (error instanceof CinemaError) return [];
    throw error;
  }
}

/** Removes a flag of an actor of this node, if it has it. */
export function clearFlag(core: NodeStateMachine, actor: Location, flag: GroupFlag, now: number): CoreEffect[] {
  return core.unregister(flagNameOf(actor, flag), "stopped", now);
}

/** Whether an actor of any node has a flag. */
export function hasFlag(core: NodeStateMachine, actor: Location, flag: GroupFlag): boolean {
  return core.hosts(flagNameOf(actor, flag)).some(({ node }) => node === actor.node);
}

/** Names a flag after the version that added the actor's entry, which is short and not reused by a successor. */
export function flagNameOf({ addedIn }: Location, flag: GroupFlag): string {
  return offerName(flag, `${addedIn}`);
}

/** Whether a name of the directory is a flag of this sort. */
export function isFlagName(name: string, flag: GroupFlag): boolean {
  return name.startsWith(offerName(flag, ""));
}
