// In a large state, a change that leaves the JSON as it was is stored like any other.

// deno-lint-ignore-file no-explicit-any
import { assertEquals } from "@std/assert";
import { ActorSystem } from "../../../../mod.ts";
import { encodeChange } from "../../../../src/durable/actor/state/state_change.ts";
import { decodeFields, encodeState } from "../../../../src/durable/actor/state/state_codec.ts";
import { DurableActor, Entities, entity, MemoryStore } from "../../../../src/durable/mod.ts";
import { forSeeds } from "../../../support/seeded.ts";

const AT = "2027-01-31T09:00:00.000Z";
const Things = entity<any>("thing" as never);

const CHANGES: Record<string, [change: (state: any) => unknown, isStored: (state: any) => boolean]> = {
  "a text becomes its Date": [(s) => s.list[0].at = new Date(AT), (s) => s.list[0].at instanceof Date],
  "an object is shared": [(s) => s.billing = s.shipping, (s) => s.billing === s.shipping],
  "null becomes Infinity": [(s) => s.limit = Infinity, (s) => s.limit === Infinity],
  "an empty object becomes a Map": [(s) => s.empty = new Map(), (s) => s.empty instanceof Map],
  "an item moves to the next list": [(s) => s.pairs[1].unshift(s.pairs[0].pop()), (s) => s.pairs[1].length === 2],
  "the last field is deleted": [(s) => delete s.billing.city, (s) => !("city" in s.billing)],
  "a number changes": [(s) => s.pairs[1][0]++, (s) => s.pairs[1][0] === 3],
};

for (const [name, [change, isStored]] of Object.entries(CHANGES)) {
  Deno.test(`a large state is stored after any number of reads when ${name}`, async () => {
    class Thing extends DurableActor<any, any> {
      fill() {
        const [billing, shipping] = [{ city: "Oslo" }, { city: "Oslo" }];
        const more = name.includes("null") ? { limit: null } : name.includes("Map") ? { empty: {} } : {};
        Object.assign(
          this.state,
          { pad: "x".repeat(6_000), list: [{ at: AT }], pairs: [[1], [2]], billing, shipping },
          more,
        );
      }
      count = () => void (this.state.count = 1);
      change = () => void change(this.state);
      check = () => isStored(this.state);
    }
    const store = new MemoryStore({ forgets: false });
    const run = async (key: string, types: string[]) => {
      await using system = new ActorSystem();
      await using entities = await Entities.open(system, { store });
      entities.host(Things, () => new Thing({}) as any);
      let reply;
      for (const type of types) reply = await (entities.at(Things, key) as any).send({ type });
      return reply;
    };
    for (const reads of [0, 1, 2, 3]) {
      await run(`${reads}`, ["fill", ...Array(reads).fill("check"), "change"]);
      assertEquals([reads, await run(`${reads}`, ["check"])], [reads, true]);
      await run(`loaded ${reads}`, ["fill"]);
      await run(`loaded ${reads}`, [...Array(reads).fill("check"), "change"]);
      await run(`loaded ${reads}`, ["count"]);
      assertEquals([reads, await run(`loaded ${reads}`, ["check"])], [reads, true]);
    }
  });
}

Deno.test("a large state keeps shared references, however its turns move and replace the objects", () =>
  forSeeds(30, (random) => {
    const state = { list: Array.from({ length: 60 }, () => ({ pad: "x".repeat(80) })) };
    const anyPlace = () => random.below(state.list.length);
    const firstPlaces = ({ list }: any) => list.map((item: object) => list.indexOf(item));
    const changes = [
      () => {},
      () => state.list.reverse(),
      () => state.list.push(state.list.shift()!),
      () => state.list.splice(anyPlace(), 1),
      () => state.list.splice(anyPlace(), 0, { pad: "new" }),
      () => state.list[anyPlace()] = random.pick(state.list),
      () => state.list = state.list.map((item) => ({ ...item })),
      () => state.list = state.list.map((item) => ({ ...item })).concat(state.list[0]!, state.list[0]!),
    ];
    let stored = encodeState(state, "the state");
    for (let turn = 0; turn < 60; turn++) {
      random.pick(changes)();
      stored = encodeChange(state, stored) ?? stored;
      const loaded = decodeFields(stored.text, stored.links);
      assertEquals([JSON.stringify(loaded), firstPlaces(loaded)], [JSON.stringify(state), firstPlaces(state)]);
    }
  }));
