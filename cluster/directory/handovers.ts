/**
 * The names that were registered or given up lately. They travel ahead of messages, so a node knows which of its
 * entries are out of date before it has fetched the changes.
 * @module
 */

import type { Location } from "./entry.ts";
import { DROPPED_NODES_MAX, HANDOVER_NAMES_MAX, HANDOVER_NODES_MAX } from "./limits.ts";

/** The last known registration of a name on one node. */
export interface Handover extends Omit<Location, "actorType"> {
  readonly addedIn: number;
  /** Why the registration has ended. Empty while it lasts. */
  readonly reason: string;
}

/**
 * The recent handovers that a node knows: the last registration of a name on each node, and whether it has ended. They
 * are numbered, so that each connection can remember up to which one its peer has been told.
 */
export class Handovers {
  /** By name, least recently changed first. */
  readonly #names: Map<string, { readonly handover: Handover; readonly number: number }[]> = new Map();
  /** The names, from the next to be dropped. A new iterator would first skip all that were dropped before. */
  #oldest: Iterator<string> | undefined;
  /** For each node, the latest of its handovers that was dropped to make room. */
  readonly #dropped: Map<string, Handover> = new Map();
  #last = 0;

  /** The number of the last handover; 0 before the first. */
  get last(): number {
    return this.#last;
  }

  /** Records a handover, unless a later one of that name and node is known. Returns whether it was new. */
  add(handover: Handover): boolean {
    const { name, node } = handover;
    const all = this.#names.get(name);
    if (all === undefined) {
      this.#names.set(name, [{ handover, number: ++this.#last }]);
      if (this.#names.size > HANDOVER_NAMES_MAX) this.#dropName((this.#oldest ??= this.#names.keys()).next().value);
      return true;
    }
    const known = all.find((one) => one.handover.node === node);
    if (known !== undefined && !isLater(handover, known.handover)) return false;
    const others = all.filter((one) => one !== known);
    if (others.length === HANDOVER_NODES_MAX) this.#noteDropped(others.pop()!.handover);
    this.#names.delete(name);
    this.#names.set(name, [{ handover, number: ++this.#last }, ...others]);
    // An idle iterator keeps all earlier hash tables of its map in memory.
    this.#oldest = undefined;
    return true;
  }

  #dropName(name: string): void {
    for (const { handover } of this.#names.get(name)!) this.#noteDropped(handover);
    this.#names.delete(name);
  }

  #noteDropped(handover: Handover): void {
    const latest = this.#dropped.get(handover.node);
    if (latest === undefined || isLater(handover, latest)) this.#dropped.set(handover.node, handover);
    if (this.#dropped.size > DROPPED_NODES_MAX) this.#dropped.delete(this.#dropped.keys().next().value!);
  }

  /** Whether a handover may have been recorded before, and dropped since. */
  mayHaveDropped(handover: Handover): boolean {
    const latest = this.#dropped.get(handover.node);
    if (latest === undefined || isLater(handover, latest)) return false;
    return !this.#names.get(handover.name)?.some((one) => one.handover.node === handover.node);
  }

  /** Notes a new registration. */
  registered({ name, node, uid, entryUid, addedIn }: Location): void {
    if (addedIn !== undefined) this.add({ name, node, uid, entryUid, addedIn, reason: "" });
  }

  /** Notes the end of a registration. */
  ended({ addedIn, ...location }: Omit<Location, "actorType">, reason: string): void {
    if (addedIn !== undefined) this.add({ ...location, addedIn, reason: reason || "stopped" });
  }

  /** Whether a handover of the name is known. */
  has(name: string): boolean {
    return this.#names.has(name);
  }

  /** The handovers of a name, one for each node. */
  of(name: string): Handover[] {
    return this.#names.get(name)?.map(({ handover }) => handover) ?? [];
  }

  /** The handover of this registration, or of a later one of its name in the same run of its node. */
  about(
    { name, node, uid, addedIn = Infinity }: Pick<Location, "name" | "node" | "uid" | "addedIn">,
  ): Handover | undefined {
    const known = this.#names.get(name)?.find(({ handover }) => handover.node === node)?.handover;
    return known?.uid === uid && known.addedIn >= addedIn ? known : undefined;
  }

  /** Whether the node of an entry has given the name up, and is not known to have it again. */
  isVacated(location: Location): boolean {
    return Boolean(this.about(location)?.reason);
  }

  /** The handovers after the given number, those of the most recently changed name first. */
  since(number: number): Handover[] {
    const news: Handover[] = [];
    for (const all of [...this.#names.values()].reverse()) {
      if (all[0]!.number <= number) break;
      for (const one of all) if (one.number > number) news.push(one.handover);
    }
    return news;
  }
}

function isLater(a: Handover, b: Handover): boolean {
  if (a.uid !== b.uid) return a.uid > b.uid;
  return a.addedIn === b.addedIn ? a.reason !== "" && b.reason === "" : a.addedIn > b.addedIn;
}
