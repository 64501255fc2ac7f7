/**
 * Durable actors whose messages are their methods.
 * @module
 */

import { markTakesFields } from "../../internal/running/dispatch.ts";
import type { MethodMessages } from "../../methods.ts";
import { DurableActor, type DurableContext } from "./durable_actor.ts";

/**
 * A {@linkcode DurableActor} whose messages are its public methods, so that it needs no message types. Call it with
 * `ask`.
 *
 * A method takes one object with named fields, or nothing, and then its {@linkcode DurableContextOf}. The message
 * `{ type: "add", n: 1 }` calls `add({ n: 1 })`, so no field may be named `type`. Make other methods `#private`. Timers
 * and tells are stored with the name of their method, so renaming one needs a migration.
 *
 * @typeParam S The state.
 *
 * @example
 * ```ts
 * import { ask } from "@cinema/cinema";
 * import { DurableMethodActor, Entities, entity } from "@cinema/cinema/durable";
 * import { assertEquals } from "@std/assert";
 *
 * class Counter extends DurableMethodActor<{ total: number }> {
 *   add({ n }: { n: number }): number {
 *     return this.state.total += n;
 *   }
 * }
 * const Counters = entity<Counter>("counter");
 *
 * await using entities = await Entities.open();
 * entities.host(Counters, () => new Counter({ total: 0 }));
 * assertEquals(await ask(entities.at(Counters, "visits")).add({ n: 2 }), 2);
 * ```
 */
export abstract class DurableMethodActor<S extends object> extends DurableActor<never, S> {
  static {
    markTakesFields(this);
  }

  /**
   * Phantom: never present at run time.
   *
   * @ignore
   */
  declare readonly "~durable": (m: MethodMessages<this>) => S;
}

/**
 * The context of a {@linkcode DurableMethodActor}, as in `remind(_: object, ctx: DurableContextOf<Cart>)`.
 *
 * A method that names its own kind, as in `ctx.tell(Carts, …)`, needs a return type.
 *
 * @typeParam A The class of the actor.
 */
// An interface is resolved late. `DurableContext<MessagesOf<A>>` would be circular within the class.
export interface DurableContextOf<A> extends DurableContext<MethodMessages<A>> {}
