/**
 * The members that this node has in one group, indexed so that a registration never searches the group.
 * @module
 */

import type { ActorRef } from "../../mod.ts";
import type { Registration } from "../../remote/spi.ts";
import { numberOf } from "../directory/groups.ts";

/** The members of one group on this node. Each has a registered name: the group's name with a number. */
export class OwnGroup {
  /** The registration of each member, by its registered name. */
  readonly members: Map<string, Registration> = new Map();
  readonly #namesByAddr: Map<ActorRef<never>, string> = new Map();
  /** The registered names for each {@linkcode Registration.startKey}, the oldest registration first. */
  readonly #namesByStart: Map<string, Set<string>> = new Map();
  /**
   * The numbers that departed members have freed. The next member takes one, and with it the keys of its predecessor.
   */
  readonly #freeNumbers: number[] = [];

  /** The number that the next member gets. */
  get nextNumber(): number {
    return this.#freeNumbers.at(-1) ?? this.members.size + 1;
  }

  /** The registered name of an address, if it is a member. */
  nameOf(addr: ActorRef<never>): string | undefined {
    return this.#namesByAddr.get(addr);
  }

  /**
   * The registered name of the only member that `registration` may repeat. Different members can have one id, as all
   * pools of threads do. So a new address repeats only what an earlier start has registered, in the same order.
   */
  predecessorOf({ addr, startKey }: Registration): string | undefined {
    const repeated = startKey === undefined ? undefined : this.#namesByStart.get(startKey);
    return this.nameOf(addr) ?? repeated?.values().next().value;
  }

  /** Adds a member whose name has the number {@linkcode OwnGroup.nextNumber}, or replaces the member of that name. */
  set(name: string, registration: Registration): void {
    if (this.members.has(name)) this.#unindex(name);
    else this.#freeNumbers.pop();
    const { addr, startKey } = registration;
    this.members.set(name, registration);
    this.#namesByAddr.set(addr, name);
    if (startKey === undefined) return;
    const names = this.#namesByStart.get(startKey) ?? new Set();
    this.#namesByStart.set(startKey, names.add(name));
  }

  /** Removes a member, and frees its number. */
  delete(name: string): void {
    if (!this.members.has(name)) return;
    this.#unindex(name);
    this.members.delete(name);
    this.#freeNumbers.push(numberOf(name));
  }

  #unindex(name: string): void {
    const { addr, startKey } = this.members.get(name)!;
    this.#namesByAddr.delete(addr);
    if (startKey === undefined) return;
    const names = this.#namesByStart.get(startKey)!;
    names.delete(name);
    if (names.size === 0) this.#namesByStart.delete(startKey);
  }
}
