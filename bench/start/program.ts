// Prints the CPU time in ms, of all threads, from the start of this process to its first durable answer. It uses only
// what every release has.

import process from "node:process";
import { ActorSystem, type Message } from "@cinema/cinema";
import { DurableActor, Entities, entity, SqliteStore } from "@cinema/cinema/durable";

interface Add extends Message<number> {
  type: "add";
}
const Counters = entity<Add>("counter");

class Counter extends DurableActor<Add, { total: number }> {
  add(): number {
    return ++this.state.total;
  }
}

await using system = new ActorSystem();
await using store = await SqliteStore.open("data/counters.db");
await using entities = await Entities.open(system, { store });
entities.host(Counters, () => new Counter({ total: 0 }));
await entities.at(Counters, "visits").send({ type: "add" });

const { user, system: kernel } = process.cpuUsage();
console.log(String((user + kernel) / 1_000));
