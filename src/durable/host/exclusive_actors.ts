/**
 * In-memory actors of which each starts only when the previous actor of its key has ended.
 * @module
 */

import type { Addr } from "../../addr.ts";
import { STARTS_AFTER } from "../../internal/life/durable_hooks.ts";
import type { AnyMessage } from "../../message.ts";
import type { HomeContext } from "./entities_home.ts";
import type { InMemoryKind } from "./in_memory_kind.ts";
import { InMemoryActors } from "./living_actors.ts";

/** The actors of an exclusive kind. One that has to wait already has its mailbox, so a tell never waits for a move. */
export class ExclusiveActors extends InMemoryActors {
  /** For each entity id, the end of all its actors so far, here or on earlier owners of the shard. */
  readonly ends: Map<string, Promise<void>> = new Map();
  /** How many actors wait for their predecessors. */
  waiting = 0;

  constructor(kind: InMemoryKind, context: HomeContext) {
    super(kind, context, (entityId, changed) => this.#start(kind, context, entityId, changed));
  }

  /** Makes the later actors of an entity id wait for `ended`. */
  startAfter(entityId: string, ended: Promise<unknown>): void {
    const end: Promise<void> = Promise.all([this.ends.get(entityId), ended]).then(() => {
      if (this.ends.get(entityId) !== end) return;
      this.ends.delete(entityId);
    });
    this.ends.set(entityId, end);
  }

  #start(
    kind: InMemoryKind,
    context: HomeContext,
    entityId: string,
    changed: (entityId: string) => void,
  ): Addr<AnyMessage> {
    let wait: Promise<void> | undefined = this.ends.get(entityId)?.then(() => {
      wait = undefined;
      this.waiting--;
    });
    if (wait !== undefined) this.waiting++;
    const addr = kind.start(context, entityId, changed, undefined, { [STARTS_AFTER]: () => wait });
    this.startAfter(entityId, addr.closed);
    return addr;
  }
}
