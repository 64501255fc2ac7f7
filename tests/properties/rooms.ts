// Pages enter a room, take a seat at once, lose their connections and leave, while replicas come and go. The model is
// the set of visitors: the room must know whoever calls, and must not miss anybody who has stayed.

import { assertEquals } from "@std/assert";
import * as fc from "fast-check";
import { DurableMethodActor, type Entities, entity } from "../../src/durable/mod.ts";
import type { ManualClock } from "../../src/testing/spi.ts";
import type { GatewayTools, GatewayUser, PresenceNotice, StandardSchema } from "../../src/web/mod.ts";
import { HttpNetwork } from "../src/web/http_network.ts";
import { Replicas } from "../src/web/replicas.ts";
import { collect, type Page } from "../src/web/site.ts";
import { recordLog } from "../support/recorded_log.ts";
import { asyncProperty, pickBy, type Property } from "./property.ts";

interface Stored {
  list: string[];
  seats: string[];
  faults: string[];
}

/** It notes its faults in its state, so that a turn which is not stored does not count. */
class Table extends DurableMethodActor<Stored> {
  /** Who has left, or has been away for long and has not called since. */
  readonly #away: Set<string>;

  constructor(away: Set<string>) {
    super({ list: [], seats: [], faults: [] });
    this.#away = away;
  }
  present({ values }: PresenceNotice<string>): void {
    const { seats, faults } = this.state;
    for (const who of seats) if (!values.includes(who) && !this.#away.has(who)) faults.push(`${who} was dropped`);
    Object.assign(this.state, { list: values, seats: seats.filter((who) => values.includes(who)) });
  }
  sit({ who }: { who: string }): void {
    if (!this.state.list.includes(who)) this.state.faults.push(`${who} was unknown`);
    this.state.seats.push(who);
  }
  read(): Stored {
    return this.state;
  }
}
const Tables = entity<Table>("table");

const anything: StandardSchema = { "~standard": { validate: () => ({ value: {} }) } };
const kinds = ({ expose, accept }: GatewayTools<GatewayUser>) => ({
  table: expose(Tables, {
    allow: () => true,
    send: { sit: accept(anything, (_, { id }) => ({ who: id })) },
    presence: ({ id }) => id,
    onPresence: "present",
  }),
});

const anyStep = fc.record({
  act: fc.constantFrom("socket", "socket", "socket", "http", "http", "cut", "outage", "leave", "deploy", "kill"),
  pick: fc.nat(20),
  thenMs: fc.constantFrom(0, 0, 1, 3, 10, 40, 99, 150, 4_600),
});

export const ROOMS: readonly Property[] = [
  asyncProperty(
    "an actor's presence list includes a page before its calls, and never reverts to an older list",
    25,
    fc.tuple(fc.nat(), fc.array(anyStep, { maxLength: 14, size: "max" })),
    async ([seed, steps]) => {
      using _log = recordLog();
      const replicas = new Replicas({ seed, delayMs: [1, 20] });
      const { sim } = replicas;
      const away = new Set<string>();
      const host = (entities: Entities) => entities.host(Tables, () => new Table(away));
      const living = ["r0", "r1"];
      for (const id of living) await replicas.start(id, host, { kinds });
      const apiOf = (id: string) => replicas.all.get(id)!.api;
      const clock = await sim.start("browser", ({ clock }) => clock);
      let turn = 0;
      const balance = () => pickBy(living, turn++);
      const network = new HttpNetwork(clock as ManualClock);
      network.replicas = [{ fetch: (request) => apiOf(balance()).fetch(request) }];

      const visitors: { who: string; page: Page; at?: string; isOffline?: boolean }[] = [];
      const calls: Promise<unknown>[] = [];
      const sit = (page: Page) => page.at("table", "t").send({ type: "sit" }, { timeout: 120_000 });
      for (const [n, { act, pick, thenMs }] of steps.entries()) {
        const onSockets = visitors.filter(({ page, who }) => page.wires?.length && !away.has(who));
        const chosen = onSockets.length > 0 ? pickBy(onSockets, pick) : undefined;
        if (act === "socket" || act === "http") {
          const who = `v${n}`;
          const route = () => visitor.at = balance();
          const token = () => visitor.isOffline ? Promise.reject(new Error("offline")) : Promise.resolve(who);
          const page = act === "http" ? network.page(who) : await replicas.page(who, route, token);
          const visitor: typeof visitors[number] = { who, page };
          visitors.push(visitor);
          collect(page.at("table", "t").presence());
          calls.push(sit(page));
        } else if (act === "deploy" || act === "kill") {
          await replicas.start(`r${n + 2}`, host, { kinds });
          living.push(`r${n + 2}`);
          const [id] = living.splice(pick % 2, 1);
          if (act === "deploy") await replicas.shutDown(id!);
          else sim.crash(id!);
          for (const { page, at } of visitors) if (at === id) page.wires.at(-1)!.cut();
          // The period in which the pages of a lost gateway may come back is not the subject here.
          if (act === "kill") await sim.run(Promise.all(calls), 120_000);
        } else if (chosen && act === "leave") {
          away.add(chosen.who);
          await sim.run(Promise.all(calls), 120_000);
          chosen.page.close();
        } else if (chosen && act === "cut") {
          chosen.page.wires.at(-1)!.cut();
          calls.push(sit(chosen.page));
        } else if (chosen) {
          away.add(chosen.who);
          chosen.isOffline = true;
          chosen.page.wires.at(-1)!.cut();
          await sim.advance(4_000 + 100 * pick);
          chosen.isOffline = false;
          await sim.run(sit(chosen.page), 120_000);
          away.delete(chosen.who);
        }
        await sim.advance(thenMs);
      }
      await sim.run(Promise.all(calls), 120_000);
      await sim.advance(45_000);

      const table = replicas.all.get(living[0]!)!.entities.at(Tables, "t");
      const { list, seats, faults } = await sim.run(table.send({ type: "read" }));
      const present = visitors.map(({ who }) => who).filter((who) => !away.has(who)).sort();
      assertEquals(faults, []);
      assertEquals([list.toSorted(), [...new Set(seats)].sort()], [present, present]);
    },
  ),
];
