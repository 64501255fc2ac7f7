// Opens the store that its argument names, and adds 1 to Ada's account. Prints the total, or why it was refused.

import process from "node:process";
import { SqliteStore, StoreError } from "../../../../src/durable/mod.ts";
import { add, live, Plain } from "../../durable/accounts.ts";

try {
  await using store = await SqliteStore.open(process.argv[2]!, { durability: "crash" });
  console.log(`total ${await live(store, (entities) => entities.at(Plain, "ada").send(add(1)))}`);
} catch (error) {
  if (!(error instanceof StoreError)) throw error;
  console.log(error.reason);
}
