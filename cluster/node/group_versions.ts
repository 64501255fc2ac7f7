/**
 * Tracks which groups are unchanged, so that their pools can ignore the changes of other names.
 * @module
 */

import type { Location } from "../directory/entry.ts";
import { groupNameOf } from "../directory/groups.ts";
import type { CoreEvent } from "./core.ts";
import { flagNameOf } from "./group_flags.ts";

/** The versions of the groups that a pool has resolved. A group loses its version at any event that may affect it. */
export class GroupVersions {
  readonly #groups: Map<string, { readonly version: number; readonly flags: readonly string[] }> = new Map();
  /** The group that each flag would affect, which the flag's name does not reveal. */
  readonly #groupsByFlag: Map<string, string> = new Map();

  /** The version of a group, unless the group may have changed since it was added. */
  get(group: string): number | undefined {
    return this.#groups.get(group)?.version;
  }

  /** Gives a group a version, unless it has one. An empty group gets none, because no event might ever remove it. */
  add(group: string, members: readonly Location[], version: number): void {
    if (members.length === 0 || this.#groups.has(group)) return;
    // An actor in a backoff stays a receiver, so that flag changes no group.
    const flags = members.map((member) => idOf(flagNameOf(member, "stopping"), member));
    for (const flag of flags) this.#groupsByFlag.set(flag, group);
    this.#groups.set(group, { version, flags });
  }

  /** Removes the version of the group that an event is about. An event without a name may affect every group. */
  changed(event: CoreEvent): void {
    if (this.#groups.size === 0) return;
    if ("location" in event) {
      const { location } = event;
      this.#delete(this.#groupsByFlag.get(idOf(location.name, location)) ?? groupNameOf(location.name));
    } else if ("name" in event) this.#delete(groupNameOf(event.name));
    else this.clear();
  }

  /** Removes all versions. */
  clear(): void {
    this.#groups.clear();
    this.#groupsByFlag.clear();
  }

  #delete(group: string): void {
    for (const flag of this.#groups.get(group)?.flags ?? []) this.#groupsByFlag.delete(flag);
    this.#groups.delete(group);
  }
}

/** Identifies a name in one run of one node. */
function idOf(name: string, { node, uid }: Location): string {
  return `${name} ${uid} ${node}`;
}
