// Actors by key in one process.

import { ask, MethodActor } from "@cinema/cinema";
import { Entities, entity } from "@cinema/cinema/keyed";

class Counter extends MethodActor {
  #count = 0;
  add(): number {
    return ++this.#count;
  }
}
const Counters = entity<Counter>("counter");

await using entities = await Entities.open();
entities.hostInMemory(Counters, () => new Counter());
await ask(entities.at(Counters, "ada")).add();
console.log(await ask(entities.at(Counters, "ada")).add());
