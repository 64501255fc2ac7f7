/**
 * What the hosts and the caller of a deployment share: a kind of counters, and the way to join their cluster.
 * @module
 */

import { delay } from "@std/async";
import { ActorSystem, type MessagesOf, MethodActor } from "../../../mod.ts";
import { ClusterNode } from "../../../cluster/mod.ts";
import { Entities, type Entity, entity } from "../../../src/durable/mod.ts";

/** How long a `stopped` hook keeps its lock, so that a successor that starts too early meets it. */
const UNLOCK_DELAY_MS = 100;

/** A counter. With a `lockPath`, it holds that file while it lives, and prints "overlap" if another actor does. */
export class Counter extends MethodActor {
  count: number;
  readonly #lockPath: string | undefined;

  constructor(count: number, lockPath?: string) {
    super();
    this.count = count;
    if (lockPath === undefined) return;
    try {
      Deno.writeTextFileSync(lockPath, "", { createNew: true });
      this.#lockPath = lockPath;
    } catch (error) {
      if (!(error instanceof Deno.errors.AlreadyExists)) throw error;
      console.log("overlap");
    }
  }

  add(): number {
    return ++this.count;
  }

  override async stopped(): Promise<void> {
    if (this.#lockPath === undefined) return;
    await delay(UNLOCK_DELAY_MS);
    await Deno.remove(this.#lockPath);
  }
}

export const Counters: Entity<MessagesOf<Counter>> = entity<Counter>("counter");

/** How a process finds the others: through seeds without a store, or as a replica on PostgreSQL. */
export type Discovery = { readonly seeds: string[] } | { readonly url: string; readonly usesTunnel: boolean };

/** Joins the cluster until `stack` is disposed of. Returns the entities, and how a further process can join. */
export async function join(
  discovery: Discovery,
  stack: AsyncDisposableStack,
): Promise<{ entities: Entities; discovery: Discovery }> {
  if ("url" in discovery) {
    const entities = await Entities.open(discovery.url, { listen: discovery.usesTunnel ? false : "127.0.0.1:0" });
    return { entities: stack.use(entities), discovery };
  }
  const system = stack.use(new ActorSystem());
  const node = stack.use(new ClusterNode(`node-${Deno.pid}`, "127.0.0.1:0"));
  await node.join(discovery.seeds);
  return { entities: stack.use(await Entities.open(system, { node })), discovery: { seeds: [node.addr] } };
}
