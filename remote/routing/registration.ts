/**
 * A restart runs `started` again, which may build a new protocol, pool or remote address for a name that the earlier
 * instance has registered. So what an instance has registered may be replaced once that instance has ended.
 * @module
 */

import type { ActorRef, AnyMessage } from "../../mod.ts";
import { cellOf, currentSender, stopReasonOf } from "../../src/spi.ts";

/** One call of `register`, on a server or a node. */
export class Registration<P extends object = object> {
  readonly addr: ActorRef<AnyMessage>;
  readonly protocol: P;
  /** The instance that has made the call, if any. The reference is weak, because a name may outlive that instance. */
  readonly #registrant: WeakRef<{ readonly isEnding: boolean }> | undefined;
  /** The id of that actor, if its `started` has made the call. */
  readonly #starter: string | undefined = startingActor();

  constructor(addr: ActorRef<AnyMessage>, protocol: P) {
    this.addr = addr;
    this.protocol = protocol;
    const instance = currentSender()?.loop.incarnation;
    this.#registrant = instance && new WeakRef(instance);
  }

  /** Whether a new registration of the name for `addr` replaces this one. It must lead to the same actors. */
  givesWayTo(addr: ActorRef<AnyMessage>): boolean {
    if (this.#registrant === undefined || this.#registrant.deref()?.isEnding === false) return false;
    if (addr === this.addr) return true;
    // A local actor has one address. Pools and remote addresses are created anew, so only their ids can be compared.
    const areLocal = cellOf(addr) !== undefined || cellOf(this.addr) !== undefined;
    return !areLocal && addr.id === this.addr.id && stopReasonOf(this.addr) === undefined;
  }

  /** Whether `started` of the actor with this id has made the call. */
  isFromStartOf(id: string): boolean {
    return this.#starter === id;
  }
}

/** The id of the actor whose `started` is calling, if any. */
export function startingActor(): string | undefined {
  const cell = currentSender();
  return cell?.loop.incarnation?.hasStarted === false ? cell.id : undefined;
}
