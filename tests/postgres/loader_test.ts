// Many actors that are read at once.

import { assert, assertEquals } from "@std/assert";
import { systemClock } from "@cinema/cinema";
import { StoreError } from "@cinema/cinema/durable";
import type { PostgresEngine } from "../../src/durable/postgres/engine.ts";
import { Loader } from "../../src/durable/postgres/loader.ts";
import { LOAD, SMALL } from "../../src/durable/postgres/statements.ts";
import { batch, event, state, turn } from "../src/durable/engines.ts";
import { CLIENTS, inStore } from "./clients.ts";
import { engineIn } from "./engine_in.ts";

const events = (count: number) => Array.from({ length: count }, (_, n) => event(n + 1));

for (const [name, client] of Object.entries(CLIENTS)) {
  Deno.test(`Small actors share a statement, and each gets the rows that it would get alone (${name})`, () =>
    inStore(async ({ engine }) => {
      const store = engineIn(engine);
      const claim = await store.claim();
      const turns = [
        ...['k/"a,\\{b}', "k/NULL", "k/ \n🎬 "].map((stream, n) => turn(stream, { state: state(`${n}`) })),
        turn("k/timer", { timers: new Map([["wake", { name: "wake", dueAt: 7, text: "{}" }]]) }),
        turn("k/snapshot", { state: state("0"), snapshot: state("1", 300), events: events(303) }),
        turn("k/long", { state: state("0"), events: events(SMALL.rows + 1) }),
        turn("k/wide", { state: state(`"${"x".repeat(SMALL.bytes)}"`) }),
      ];
      assertEquals(await store.commit(claim, batch(claim, ...turns)), { kind: "stored" });
      const query = (text: string, parameter: string) => (engine as PostgresEngine).ask("read", text, parameter);
      const asked: string[] = [];
      const loader = new Loader(systemClock, (text, parameter) => {
        asked.push(text === LOAD ? parameter : "all");
        return query(text, parameter);
      });
      await Promise.all(["k/none", "k/timer", ...turns.map(({ stream }) => stream)].map(async (stream) => {
        const both = await Promise.all([loader.load(stream), query(LOAD, stream)]);
        const [together, alone] = both.map((rows) => Array.from(rows, (row) => JSON.stringify(row)).sort());
        assertEquals(together, alone);
      }));
      assertEquals(asked, ["all", "k/long", "k/wide"]);
    }, { client }));
}

Deno.test("An actor whose rows are damaged does not fail those that are read with it", async () => {
  const loader = new Loader(
    systemClock,
    (_, streams) => streams.includes("bad") ? Promise.reject(new StoreError("damaged", "")) : Promise.resolve([]),
  );
  const results = await Promise.allSettled([loader.load("k/bad"), loader.load("k/good")]);
  assertEquals(results.map(({ status }) => status), ["rejected", "fulfilled"]);
});

Deno.test("When the server is unreachable, actors do not wait for it again one by one", async () => {
  let statements = 0;
  const loader = new Loader(systemClock, () => (statements++, Promise.reject(new StoreError("unreachable", ""))));
  const results = await Promise.allSettled(Array.from({ length: 450 }, (_, n) => loader.load(`k/${n}`)));
  assert(results.every(({ status }) => status === "rejected"));
  assertEquals(statements, 5);
});
