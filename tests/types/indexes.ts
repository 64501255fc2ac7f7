/**
 * What the compiler refuses of indexes. The code is never run: see `support.ts`.
 *
 * @module
 */

import {
  DurableMethodActor,
  type Entities,
  entity,
  type HostOptions,
  type IndexField,
  type ListedActor,
  type ListedWorkflow,
} from "@cinema/cinema/durable";
import { same, types } from "./support.ts";

type State = { at: Date | null; status: "open" | "paid"; to: { city: string } | null; items: string[]; tags: Set<1> };
class Cart extends DurableMethodActor<State> {
  read(): void {}
}
const Carts = entity<Cart>("cart");

types("an index accepts only sortable fields of the state", (entities: Entities, state: State, old: HostOptions) => {
  same<IndexField<State>, "at" | "status" | "to.city" | "items.length">(true);
  entities.host(Carts, () => new Cart(state), { indexes: { a: ["status", "at"], b: ["to.city"] } });
  entities.host(Carts, () => new Cart(state), old);
  // @ts-expect-error There is no such field.
  entities.host(Carts, () => new Cart(state), { indexes: { a: ["statsu"] } });
  // @ts-expect-error An array has no order.
  entities.host(Carts, () => new Cart(state), { indexes: { a: ["items"] } });
});

types("list() yields actors with the index option and workflows without it", (entities: Entities) => {
  const actors = entities.list(Carts, { index: "a", prefix: ["open"], before: ["open", new Date()] });
  same<typeof actors, AsyncIterableIterator<ListedActor>>(true);
  same<ReturnType<Entities["list"]>, AsyncIterableIterator<ListedWorkflow>>(true);
  // @ts-expect-error A prefix is a list.
  entities.count(Carts, { index: "a", prefix: "open" });
});
