/**
 * The one class of all actors of the worker.
 * @module
 */

import { type ActorSystem, type ContextOf, type MessagesOf, MethodActor } from "@cinema/cinema";
import type { ClusterNode } from "@cinema/cinema/cluster";
import { type Protocol, protocol } from "@cinema/cinema/remote";
import { delay } from "@std/async";

declare const gc: () => void;

/** How many notes an actor has handled, and how many of them came after a later one of their sender. */
interface Tally {
  count: number;
  reordered: number;
}

/** The memory in use after garbage collection. The process needs `--expose-gc`. */
export async function usedBytes(): Promise<number> {
  for (let i = 0; i < 3; i++) {
    await delay(100);
    gc();
  }
  const { heapUsed, external } = Deno.memoryUsage();
  return heapUsed + external;
}

export class Service extends MethodActor {
  readonly #system: ActorSystem;
  readonly #node: ClusterNode;
  readonly #id = crypto.randomUUID();
  readonly #nextOf: Map<string, number> = new Map();
  readonly #tally: Tally = { count: 0, reordered: 0 };

  constructor(system: ActorSystem, node: ClusterNode) {
    super();
    this.#system = system;
    this.#node = node;
  }

  echo({ replyBytes }: { padding: string; replyBytes: number }): string {
    return "r".repeat(replyBytes);
  }

  identify(): string {
    return this.#id;
  }

  note({ from, sequence }: { from: string; sequence: number; padding: string }): void {
    if (sequence < (this.#nextOf.get(from) ?? 0)) this.#tally.reordered++;
    this.#nextOf.set(from, sequence + 1);
    this.#tally.count++;
  }

  tally(): Tally {
    return this.#tally;
  }

  /** Blocks the event loop without using a core. */
  block({ ms }: { ms: number }): void {
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms);
  }

  wait({ ms }: { ms: number }): Promise<void> {
    return delay(ms);
  }

  /** Registers a new actor under each name. */
  open({ names }: { names: string[] }): void {
    for (const name of names) {
      this.#node.register(name, this.#system.spawn(() => new Service(this.#system, this.#node)), Services);
    }
  }

  /** Registers this actor under each name, and gives the name up again. */
  alias({ names }: { names: string[] }, ctx: ContextOf<Service>): void {
    for (const name of names) {
      this.#node.register(name, ctx.address, Services);
      this.#node.unregisterActor(name);
    }
  }

  end(_: object, ctx: ContextOf<Service>): void {
    ctx.stop();
  }

  measure(): Promise<number> {
    return usedBytes();
  }

  leave(): void {
    this.#node.leave({ timeout: 60_000 }).catch(reportError);
  }
}

export const Services: Protocol<MessagesOf<Service>> = protocol(Service, [
  "echo",
  "identify",
  "note",
  "tally",
  "block",
  "wait",
  "open",
  "alias",
  "end",
  "measure",
  "leave",
]);
