/**
 * Lets each store remember its name. With two URLs swapped, all tenants would otherwise silently start from nothing.
 *
 * @module
 */

import { ask } from "@cinema/cinema";
import { DurableMethodActor, Entities, entity } from "@cinema/cinema/durable";

class StoreName extends DurableMethodActor<{ name: string | null }> {
  adopt({ name }: { name: string }): string {
    return this.state.name ??= name;
  }
}
const StoreNames = entity<StoreName>("store-name");

/** Opens a store, and names it if it is new. Throws a `TypeError` if it has another name. */
export async function openAs(name: string, url: string): Promise<Entities> {
  await using opening = new AsyncDisposableStack();
  const entities = opening.use(await Entities.open(url));
  entities.host(StoreNames, () => new StoreName({ name: null }));
  const stored = await ask(entities.at(StoreNames, "own")).adopt({ name });
  if (stored !== name) throw new TypeError(`Cannot open the store "${name}": its URL leads to the store "${stored}"`);
  opening.move();
  return entities;
}
