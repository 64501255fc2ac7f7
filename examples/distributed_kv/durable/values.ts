/**
 * The store: a durable actor for each key. It does not know that there is a cluster.
 *
 * @module
 */

import type { Message } from "@cinema/cinema";
import { DurableActor, type DurableContext, type Entity, entity } from "@cinema/cinema/durable";

/** Asks for the value; `null` where there is none. */
export interface Get extends Message<string | null> {
  readonly type: "get";
}

/** Sets the value. */
export interface Set extends Message {
  readonly type: "set";
  readonly value: string;
}

/** Deletes the value; tells whether there was one. */
export interface Delete extends Message<boolean> {
  readonly type: "delete";
}

/** Everything that a value can be sent. */
export type ValueMessage = Get | Set | Delete;

/** The values, by their keys. */
export const Values: Entity<ValueMessage> = entity<ValueMessage>("value");

/** Keeps one value. */
export class Value extends DurableActor<ValueMessage, { value: string | null }> {
  get(): string | null {
    return this.state.value;
  }

  set({ value }: Set): void {
    this.state.value = value;
  }

  delete(_: Delete, ctx: DurableContext<ValueMessage>): boolean {
    ctx.delete();
    return this.state.value !== null;
  }
}
