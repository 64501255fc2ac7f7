/**
 * The members that a node knows, and whom it talks to next.
 * @module
 */

import { fnv1a, type Random } from "../../src/actor/spi.ts";
import { isAlive, type MemberRecord } from "./member.ts";

/** Details of a member that is down or has left. */
export interface Gone {
  /** Since when, on the caller's clock. */
  readonly at: number;
  /** Whether this list has seen it alive before. */
  readonly isLost: boolean;
}

/** All records but that of the node itself, by id. */
export class MemberList {
  readonly #random: Random;
  readonly #downMax: number;
  readonly #records: Map<string, MemberRecord> = new Map();
  readonly #gone: Map<string, Gone> = new Map();
  // Members that were forgotten on request. Their records stay, so that late updates do not bring them back.
  readonly #forgotten: Map<string, MemberRecord> = new Map();
  // Most addresses have one live member.
  readonly #aliveAt: Map<string, string[]> = new Map();
  // The ids of the live members, in probe order.
  #ring: string[] = [];
  #next = 0;
  #digest = 0;

  /** Creates an empty list that remembers up to `downMax` members that are gone. */
  constructor(random: Random, downMax: number) {
    this.#random = random;
    this.#downMax = downMax;
  }

  /** How many records there are. */
  get size(): number {
    return this.#records.size;
  }

  /** How many of them are alive. */
  get alive(): number {
    return this.#ring.length;
  }

  /** An order-independent hash of the live members. */
  get digest(): number {
    return this.#digest;
  }

  /** The record of a node, also of one that was forgotten. */
  get(id: string): MemberRecord | undefined {
    return this.#records.get(id) ?? this.#forgotten.get(id);
  }

  /** All records, but not those that were forgotten. */
  values(): IterableIterator<MemberRecord> {
    return this.#records.values();
  }

  /** The records that were forgotten, and are only kept so that late updates do not bring them back. */
  forgotten(): IterableIterator<MemberRecord> {
    return this.#forgotten.values();
  }

  /** Whether a node was forgotten. */
  isForgotten(id: string): boolean {
    return this.#forgotten.has(id);
  }

  /** When and how a node departed; undefined for one that is alive or unknown. */
  goneOf(id: string): Gone | undefined {
    return this.#gone.get(id);
  }

  /** The live member at an address. */
  aliveAt(addr: string): MemberRecord | undefined {
    return this.allAliveAt(addr)[0];
  }

  /** All live members that advertise an address. There can be several until a connection shows which one is there. */
  allAliveAt(addr: string): MemberRecord[] {
    return this.#aliveAt.get(addr)?.map((id) => this.#records.get(id)!) ?? [];
  }

  /** Replaces an older record. If the member is gone, `goneAt` says since when. */
  set(record: MemberRecord, goneAt = 0): void {
    const { id } = record;
    const known = this.#records.get(id);
    const wasAlive = known !== undefined && isAlive(known);
    if (wasAlive) this.#digest = (this.#digest - digestOf(known)) >>> 0;
    // Most updates change neither its address nor whether it is alive.
    if (!wasAlive || !isAlive(record) || known.addr !== record.addr) {
      this.#forgotten.delete(id);
      if (wasAlive) this.#leaveAddress(known);
      if (isAlive(record)) {
        this.#gone.delete(id);
        this.#enterAddress(record);
      } else if (!this.#gone.has(id)) this.#gone.set(id, { at: goneAt, isLost: known !== undefined });
    }
    // Keep the map in order of last update, so that the members gone longest are dropped first.
    this.#records.delete(id);
    this.#records.set(id, record);
    if (isAlive(record)) this.#digest = (this.#digest + digestOf(record)) >>> 0;
    if (isAlive(record) && !wasAlive) this.#enter(id);
    else if (!isAlive(record) && wasAlive) this.#leave(id);
    if (this.#gone.size > this.#downMax) this.#dropOldest();
  }

  /** The next member to probe: everybody once, in random order, then again (SWIM, section 4.3). */
  nextTarget(): MemberRecord | undefined {
    if (this.#next >= this.#ring.length) {
      this.#next = 0;
      shuffle(this.#ring, this.#random);
    }
    const id = this.#ring[this.#next++];
    return id === undefined ? undefined : this.#records.get(id);
  }

  /** Up to `count` distinct random live members that satisfy `passes`. */
  pick(count: number, passes: (record: MemberRecord) => boolean): MemberRecord[] {
    const ring = this.#ring;
    const picked: MemberRecord[] = [];
    // A partial Fisher-Yates shuffle that stores only the swaps, to avoid copying the list.
    const moved = new Map<number, number>();
    for (let tries = 0; tries < ring.length && picked.length < count; tries++) {
      const at = tries + Math.floor(this.#random.next() * (ring.length - tries));
      const record = this.#records.get(ring[moved.get(at) ?? at]!)!;
      moved.set(at, moved.get(tries) ?? tries);
      if (passes(record)) picked.push(record);
    }
    return picked;
  }

  /** Unlists a member that is gone. Its record stays as a tombstone, so that late updates do not bring it back. */
  forget(record: MemberRecord): void {
    this.#records.delete(record.id);
    this.#forgotten.set(record.id, record);
  }

  /** Drops the records and tombstones of members that were gone before `at`. */
  expire(at: number): void {
    for (const [id, gone] of this.#gone) if (gone.at < at) this.#drop(id);
  }

  /** Those that are down, but not those that have left. */
  down(): MemberRecord[] {
    return [...this.#records.values()].filter(({ status }) => status === "down");
  }

  /** SWIM, section 4.3: a new member is put at a random position, so that its first probe comes at a random time. */
  #enter(id: string): void {
    const at = Math.floor(this.#random.next() * (this.#ring.length + 1));
    this.#ring.splice(at, 0, id);
    if (at < this.#next) this.#next++;
  }

  #leave(id: string): void {
    const at = this.#ring.indexOf(id);
    this.#ring.splice(at, 1);
    if (at < this.#next) this.#next--;
  }

  #enterAddress({ id, addr }: MemberRecord): void {
    const ids = this.#aliveAt.get(addr);
    if (ids === undefined) this.#aliveAt.set(addr, [id]);
    else ids.push(id);
  }

  #leaveAddress({ id, addr }: MemberRecord): void {
    const ids = this.#aliveAt.get(addr)!;
    if (ids.length === 1) this.#aliveAt.delete(addr);
    else ids.splice(ids.indexOf(id), 1);
  }

  #dropOldest(): void {
    const oldest = this.#forgotten.keys().next();
    if (oldest.done === false) return this.#drop(oldest.value);
    for (const [id, record] of this.#records) if (!isAlive(record)) return this.#drop(id);
  }

  #drop(id: string): void {
    this.#gone.delete(id);
    this.#records.delete(id);
    this.#forgotten.delete(id);
  }
}

/** What a live member adds to the digest of a list. */
export function digestOf({ id, uid, incarnation, version }: MemberRecord): number {
  return fnv1a(`${id} ${uid} ${incarnation} ${version}`);
}

function shuffle(items: string[], random: Random): void {
  for (let i = items.length - 1; i > 0; i--) {
    const j = Math.floor(random.next() * (i + 1));
    [items[i], items[j]] = [items[j]!, items[i]!];
  }
}
