/**
 * The cluster's part of the observer state, with a limited number of members and names.
 * @module
 */

import { type Clock, unixMs } from "../actor/spi.ts";
import type { ActorLocation, ClusterMember, ClusterNode, NodeStatus } from "../../cluster/mod.ts";
import { tenths } from "./figures.ts";
import { ENTRIES_MAX, MEMBERS_MAX } from "./limits.ts";
import { Paced } from "./paced.ts";
import { idText, nameText } from "./shown_text.ts";
import type { ClusterState, EntryState, MemberState } from "./state.ts";

const RANKS: Readonly<Record<NodeStatus, number>> = { suspect: 1, down: 2, up: 3, left: 3 };

/** Shows a node and what it knows of the others. */
export class ClusterView {
  readonly #node: ClusterNode;
  // Cached, because a directory may have 250,000 names and a node only returns complete lists.
  readonly #members: Paced<Pick<ClusterState, "members" | "membersOmitted">>;
  readonly #directory: Paced<Pick<ClusterState, "directory" | "directoryOmitted">>;
  /** Each member's latest status change, oldest first. */
  readonly #changes: Map<string, { readonly status: NodeStatus; readonly at: number }> = new Map();
  /** By name, the node that had it when it went down. */
  readonly #lost: Map<string, string> = new Map();

  constructor(node: ClusterNode, clock: Clock) {
    this.#node = node;
    this.#members = new Paced(clock, () => {
      const { id, members } = node;
      return {
        members: shownOf(members, id).map((member) => this.#memberOf(member, id)),
        membersOmitted: over(members, MEMBERS_MAX),
      };
    });
    this.#directory = new Paced(clock, () => {
      const { actors } = node;
      return { directory: actors.slice(0, ENTRIES_MAX).map(entryOf), directoryOmitted: over(actors, ENTRIES_MAX) };
    });
  }

  /** Records a member's status change. */
  changed({ id, status }: ClusterMember): void {
    if (this.#changes.get(id)?.status === status) return;
    if (status === "up") this.#forgetLostNames(id);
    this.#changes.delete(id);
    this.#changes.set(id, { status, at: unixMs() });
    if (this.#changes.size > MEMBERS_MAX) this.#changes.delete(this.#changes.keys().next().value!);
  }

  /** Records a name whose node went down. A group's name is lost only with its last member. */
  lost(name: string, node: string): void {
    if (this.#node.lookupActor(name) !== undefined) return;
    this.#lost.set(name, node);
    if (this.#lost.size > ENTRIES_MAX) this.#lost.delete(this.#lost.keys().next().value!);
  }

  /** A node has registered a name. */
  found(name: string): void {
    this.#lost.delete(name);
  }

  /** How many members are up. */
  get upCount(): number {
    return this.#node.members.filter(({ status }) => status === "up").length;
  }

  /** The cluster as it is now, or was a moment ago. */
  get state(): ClusterState {
    const { id, clusterName } = this.#node;
    const state = { name: nameText(clusterName), self: id, ...this.#members.value, ...this.#directory.value };
    const down = new Set(state.members.filter(({ status }) => status === "down").map(({ id }) => id));
    const lostNames = [...this.#lost].flatMap(([name, node]) => down.has(node) ? { name: idText(name), node } : []);
    return lostNames.length === 0 ? state : { ...state, lostNames };
  }

  #forgetLostNames(nodeId: string): void {
    for (const [name, node] of this.#lost) if (node === nodeId) this.#lost.delete(name);
  }

  #memberOf({ id, addr, status, roundTripMs }: ClusterMember, self: string): MemberState {
    // The event for a change may arrive slightly after the change itself.
    const change = this.#changes.get(id);
    const since = change?.status === status ? change.at : null;
    const isSelf = id === self;
    return { id, addr, status, since, isSelf, roundTripMs: roundTripMs === undefined ? null : tenths(roundTripMs) };
  }
}

/** Selects the members to show, preferring this node and then suspect and down ones. Keeps the original order. */
function shownOf(members: readonly ClusterMember[], self: string): readonly ClusterMember[] {
  if (members.length <= MEMBERS_MAX) return members;
  const rank = ({ id, status }: ClusterMember) => id === self ? 0 : RANKS[status];
  const shown = new Set(members.toSorted((a, b) => rank(a) - rank(b)).slice(0, MEMBERS_MAX));
  return members.filter((member) => shown.has(member));
}

function entryOf({ name, node, actorType }: ActorLocation): EntryState {
  return { name: idText(name), node, actorType: nameText(actorType) };
}

function over(list: readonly unknown[], max: number): number {
  return Math.max(0, list.length - max);
}
