/**
 * A thread module whose actors pass tells on to the next thread, and count them while their resource is open.
 * @module
 */

import { type ContextOf, type MessagesOf, MethodActor } from "../../../mod.ts";
import type { ClusterClient } from "../../../cluster/mod.ts";
import { type ThreadModule, threadModule } from "../../../cluster/threads/mod.ts";
import { type Protocol, protocol } from "../../../remote/mod.ts";

class Relay extends MethodActor {
  readonly #client: ClusterClient;
  readonly #next: string;
  readonly #count: () => void;

  constructor(client: ClusterClient, next: string, count: () => void) {
    super();
    this.#client = client;
    this.#next = next;
    this.#count = count;
  }

  /** Works for `ms`, and then sends `copies` tells, which are passed on until they have made their `hops`. */
  async pass({ hops, ms, copies }: { hops: number; ms: number; copies: number }, ctx: ContextOf<Relay>): Promise<void> {
    if (ms > 0) await ctx.sleep(ms);
    this.#count();
    const next = this.#client.remoteAddr(this.#next, Relaying);
    for (let copy = 0; hops > 0 && copy < copies; copy++) next.doSend({ type: "pass", hops: hops - 1, ms, copies: 1 });
  }
}

export const Relaying: Protocol<MessagesOf<Relay>> = protocol(Relay, ["pass"]);

export const Relays: ThreadModule<Int32Array> = threadModule<Int32Array>(import.meta.url, (thread) => {
  const { client, count, data, index, node, system, use } = thread;
  let isOpen = true;
  use({ [Symbol.dispose]: () => isOpen = false });
  const relay = () => new Relay(client, `relay-${(index + 1) % count}`, () => isOpen && Atomics.add(data, 0, 1));
  node.register(`relay-${index}`, system.spawn(relay), Relaying);
});
