// Runs the operation that its first argument names on new stores in the folder that its second argument names.
// Each operation has a statement that is large enough for SQLite to want a temporary file.

import process from "node:process";
import { ActorSystem, ask } from "../../../../mod.ts";
import {
  Collection,
  type DurableContextOf,
  DurableMethodActor,
  Entities,
  entity,
  SqliteStore,
} from "../../../../src/durable/mod.ts";

const [operation, folder] = process.argv.slice(2);

class Inbox extends DurableMethodActor<{ count: number }> {
  readonly mails = new Collection<number, string>(this, "mails", "");
  receive({ count }: { count: number }): number {
    for (let n = 0; n < count; n++) this.mails.set(++this.state.count, "Dear Ada, ".repeat(100));
    return this.state.count;
  }
  erase(_: object, ctx: DurableContextOf<Inbox>): void {
    ctx.delete();
  }
}
const Inboxes = entity<Inbox>("inbox");

/** Opens a store in the folder, with entities that host the inboxes. */
async function open(name: string, stack: AsyncDisposableStack) {
  const store = stack.use(await SqliteStore.open(`${folder}/${name}.db`, { durability: "crash" }));
  const entities = stack.use(await Entities.open(stack.use(new ActorSystem()), { store }));
  entities.host(Inboxes, () => new Inbox({ count: 0 }));
  return { store, inboxOf: (user: string) => ask(entities.at(Inboxes, user)) };
}

await using stack = new AsyncDisposableStack();
const { store, inboxOf } = await open("mail", stack);
await inboxOf("ada").receive({ count: 8_000 });
if (operation === "import") {
  const copy = await open("copy", stack);
  await copy.store.import(store.export());
  console.log(`${await copy.inboxOf("ada").receive({ count: 0 })} mails`);
} else {
  await inboxOf("ada").erase();
  console.log(`erased: ${(await store.compact({ onlyDeleted: true })).isErased}`);
}
