/**
 * What tags cost: turns of an actor whose state is a `Map` of 3,000 dated entries, beside those of one that has the
 * same as plain data. The store is in memory, so nearly all of the time goes into encoding the state.
 *
 * @module
 */

import { ActorSystem, type Message } from "@cinema/cinema";
import { DurableActor, Entities, entity, MemoryStore } from "@cinema/cinema/durable";
import { compare, type Side, times } from "../support/compare.ts";

const ENTRIES = 3_000;
const TURNS = times(50);

interface Turn extends Message<number> {
  readonly type: "turn";
  readonly writes: boolean;
}
const Shelves = entity<Turn>("shelf");

class Shelf extends DurableActor<Turn, { turns: number; items: unknown }> {
  turn({ writes }: Turn, { key }: { readonly key: string }): number {
    this.state.items ??= key === "dated" ? new Map(entries((ms) => new Date(ms))) : Object.fromEntries(entries(Number));
    return writes ? ++this.state.turns : this.state.turns;
  }
}

function entries(timeOf: (ms: number) => unknown): [string, unknown][] {
  return Array.from({ length: ENTRIES }, (_, n) => [`item-${n}`, { count: n, at: timeOf(1.8e12 + n * 3_600_001) }]);
}

function turns(key: "plain" | "dated", writes: boolean): Side {
  return async (lap) => {
    await using system = new ActorSystem();
    await using entities = await Entities.open(system, { store: new MemoryStore({ forgets: false }) });
    entities.host(Shelves, () => new Shelf({ turns: 0, items: null }));
    for (let n = 0; n < TURNS; n++) {
      await entities.at(Shelves, key).send({ type: "turn", writes });
      lap();
    }
  };
}

for (const writes of [false, true]) {
  compare({
    name: `values: ${writes ? "a change" : "a read"} of a state with ${ENTRIES} dated entries`,
    operations: TURNS,
    unit: writes ? "changes" : "reads",
    median: true,
    floor: turns("plain", writes),
    cinema: turns("dated", writes),
  });
}
