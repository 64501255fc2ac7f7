/**
 * The store: a durable actor for each key. It does not know that there is a cluster.
 *
 * @module
 */

import type { MessagesOf } from "@cinema/cinema";
import { type DurableContextOf, DurableMethodActor, type Entity, entity } from "@cinema/cinema/durable";

/** The values, by their keys. */
export const Values: Entity<MessagesOf<Value>> = entity<Value>("value");

/** Keeps one value. */
export class Value extends DurableMethodActor<{ value: string | null }> {
  get(): string | null {
    return this.state.value;
  }

  set({ value }: { value: string }): void {
    this.state.value = value;
  }

  /** Deletes the actor, and returns whether it had a value. */
  delete(_: object, ctx: DurableContextOf<Value>): boolean {
    ctx.delete();
    return this.state.value !== null;
  }
}
