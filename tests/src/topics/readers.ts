// A topic, simulated nodes, and readers that collect their items.

import { ActorSystem } from "@cinema/cinema";
import { ClusterNode } from "@cinema/cinema/cluster";
import { Entities, MemoryStore, type Published, type Topic, topic } from "@cinema/cinema/durable";
import { Simulation } from "@cinema/cinema/testing";
import { recordLog } from "../../support/recorded_log.ts";

export const Items: Topic<number | string> = topic<number | string>("items");

/** Collects the values of a stream, with `"reset"` for a reset, and then `"end"` or the error. */
export function collect(stream: ReadableStream<Published<unknown>>): unknown[] {
  const seen: unknown[] = [];
  (async () => {
    for await (const item of stream) seen.push(item.kind === "reset" ? "reset" : item.value);
  })().then(() => seen.push("end"), (error) => seen.push(error));
  return seen;
}

export function range(first: number, last: number): number[] {
  return Array.from({ length: last - first + 1 }, (_, at) => first + at);
}

/** A simulated cluster, whose first node must be named `"a"`. It records the log. */
export class Cluster implements Disposable {
  readonly sim: Simulation = new Simulation({ seed: 3 });
  readonly store: MemoryStore | undefined;
  readonly #log = recordLog();

  constructor({ hasStore }: { readonly hasStore?: boolean } = {}) {
    this.store = hasStore ? new MemoryStore({ shards: 8, forgets: false }) : undefined;
  }

  /** The codes in the log. */
  get logged(): string[] {
    return this.#log.records.map(({ code }) => code);
  }

  start(host: string, setUp?: (entities: Entities) => void): Promise<Entities> {
    return this.sim.start(host, async (process) => {
      const node = new ClusterNode(host, process.addr, process);
      await node.join(host === "a" ? [] : ["a:7000"]);
      const store = this.store && process.reach(this.store);
      const entities = await Entities.open(new ActorSystem(process), { node, store });
      setUp?.(entities);
      return entities;
    });
  }

  leave({ node }: Entities, options?: { readonly timeout: number }): Promise<void> {
    return this.sim.run((node as ClusterNode).leave(options));
  }

  /** Subscribes, and waits for the first reset. */
  async read(entities: Entities, key = "k"): Promise<unknown[]> {
    const seen = collect(entities.subscribe(Items, key));
    await this.sim.until(() => seen.length > 0);
    return seen;
  }

  [Symbol.dispose](): void {
    this.#log[Symbol.dispose]();
  }
}
