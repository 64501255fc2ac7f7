// Many actors that are read at once.

import { assertEquals } from "@std/assert";
import { systemClock } from "@cinema/cinema";
import { StoreError } from "@cinema/cinema/durable";
import { ManualClock } from "../../src/testing/mod.ts";
import type { Client } from "../../src/durable/store/postgres/client.ts";
import { Database } from "../../src/durable/store/postgres/database.ts";
import { PostgresEngine } from "../../src/durable/store/postgres/engine.ts";
import { Loader } from "../../src/durable/store/postgres/loader.ts";
import { LOAD, SMALL } from "../../src/durable/store/postgres/statements.ts";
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

/** An engine in virtual time, whose statements `run` answers. */
function engineWith(clock: ManualClock, run: Client["run"]): PostgresEngine {
  const database = new Database({ client: { run, leave() {} } as Client, clock, timeoutMs: 10_000 });
  return new PostgresEngine({ database, clock, schema: "cinema", shards: 1 });
}

/** What the shared statement says of a hundred large actors. */
const ALL_LARGE = Array.from({ length: 100 }, (_, n) => [`${n + 1}`, null]);

Deno.test("In an outage every load fails after one time-out, however many there are", async () => {
  const clock = new ManualClock();
  let statements = 0;
  const engine = engineWith(clock, () => ++statements === 1 ? Promise.resolve(ALL_LARGE) : Promise.reject(new Error()));
  let failed = 0;
  for (let n = 0; n < 450; n++) engine.load(`k/${n}`).catch(() => failed++);
  await clock.advance(10_001);
  assertEquals(failed, 450);
  await Promise.all([engine.close(), clock.advance(1_000)]);
});

Deno.test("The heartbeat does not queue behind the loads of large actors", async () => {
  const clock = new ManualClock();
  const engine = engineWith(clock, () => new Promise((resolve) => clock.schedule(100, () => resolve(ALL_LARGE))));
  const loads = Array.from({ length: 100 }, (_, n) => engine.load(`k/${n}`));
  await clock.advance(150);
  const heardAt = engine.renewLease("a").then(() => clock.now());
  await Promise.all([...loads, clock.advance(5_000)]);
  assertEquals(await heardAt, 300);
});
