/**
 * Decides when a registration replaces an earlier one.
 *
 * A restart runs `started` again, which may create a new protocol, pool or remote address for a name that the earlier
 * instance has registered. So what an instance has registered may be replaced once that instance has ended.
 * @module
 */

import type { ActorRef, AnyMessage } from "../../mod.ts";
import { cellOf, currentSender, hasLivingWorkersOf, stopReasonOf } from "../../src/actor/spi.ts";

/** The arguments of one call of `register`, on a server or a node, and the instance that has made the call. */
export class Registration<P extends object = object> {
  readonly addr: ActorRef<AnyMessage>;
  readonly protocol: P;
  /**
   * A key that is equal for the registrations of repeated starts: the id of the actor whose `started` has made the
   * call, and the id of the address. It is undefined for other calls, and for a local actor, whose address is unique.
   */
  readonly startKey: string | undefined;
  /** The instance that has made the call, if any. The reference is weak, because a name may outlive that instance. */
  readonly #registrant: WeakRef<{ readonly isEnding: boolean }> | undefined;

  /** Records a call of `register` by the code that is running now. */
  constructor(addr: ActorRef<AnyMessage>, protocol: P) {
    this.addr = addr;
    this.protocol = protocol;
    const caller = currentSender();
    const instance = caller?.loop.incarnation;
    if (caller === undefined || instance === undefined) return;
    this.#registrant = new WeakRef(instance);
    if (!instance.hasStarted && cellOf(addr) === undefined) this.startKey = `${caller.id}\n${addr.id}`;
  }

  /** Whether `other` has the same address and the same protocol object, and so needs no new routes. */
  isSameAs(other: Registration): boolean {
    return other.addr === this.addr && other.protocol === this.protocol;
  }

  /** Whether `next` may replace this registration: its registrant has ended, and both lead to the same actors. */
  givesWayTo({ addr }: Registration): boolean {
    if (!this.#hasRegistrantEnded) return false;
    if (addr === this.addr) return true;
    // A local actor has one address. Pools and remote addresses are created anew, so only their ids can be compared.
    if (cellOf(addr) !== undefined || cellOf(this.addr) !== undefined) return false;
    // A pool whose workers are stopping leaves by itself, and its watchers must be notified of that.
    if (stopReasonOf(this.addr) !== undefined) return false;
    // The id of a pool names only its first worker.
    return addr.id === this.addr.id && hasLivingWorkersOf(addr, this.addr);
  }

  /** Code outside of actors never ends, so its registrations are never replaced. */
  get #hasRegistrantEnded(): boolean {
    return this.#registrant !== undefined && (this.#registrant.deref()?.isEnding ?? true);
  }
}
