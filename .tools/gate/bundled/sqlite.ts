// A durable actor on SQLite.

import { ask } from "@cinema/cinema";
import { DurableMethodActor, Entities, entity } from "@cinema/cinema/durable";

class Counter extends DurableMethodActor<{ count: number }> {
  add(): number {
    return ++this.state.count;
  }
}
const Counters = entity<Counter>("counter");

await using entities = await Entities.open("counters.db");
entities.host(Counters, () => new Counter({ count: 0 }));
await ask(entities.at(Counters, "ada")).add();
console.log(await ask(entities.at(Counters, "ada")).add());
