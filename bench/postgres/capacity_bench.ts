/**
 * What actors and workflows take on disk, with their indexes, in a SQLite file and in vacuumed PostgreSQL tables.
 *
 *     deno task bench capacity [count = 5000]
 *
 * @module
 */

import postgres from "postgres";
import { ask } from "@cinema/cinema";
import { DurableMethodActor, Entities, entity, workflow } from "@cinema/cinema/durable";
import { PostgresServer } from "../../.tools/postgres/server.ts";

const COUNT = Number(Deno.args[0] ?? 5_000);
const CALLERS = 200;
const TEXT = "x".repeat(100);
const PATIENT = { timeout: Infinity };

class Note extends DurableMethodActor<{ text: string }> {
  write(): void {
    this.state.text = TEXT;
  }
}
const Notes = entity<Note>("note");
const Waiting = workflow("waiting", (_: string, { sleep }) => sleep(86_400_000));
const Finished = workflow("finished", async (text: string, { step }) => {
  for (const name of ["first", "second", "third"]) await step(name, () => text);
  return text;
});

type Make = (entities: Entities, key: string) => Promise<unknown>;

const THINGS: Record<string, Make> = {
  "an actor": (entities, key) => ask(entities.at(Notes, key)).write({}, PATIENT),
  "a waiting workflow": (entities, key) => entities.at(Waiting, key).start(TEXT, PATIENT),
  "a finished workflow": async (entities, key) => {
    await entities.at(Finished, key).start(TEXT, PATIENT);
    await entities.at(Finished, key).result();
  },
};

async function fill(place: string, count: number, make: Make): Promise<void> {
  await using entities = await Entities.open(place);
  entities.host(Notes, () => new Note({ text: "" }));
  entities.host(Waiting);
  entities.host(Finished);
  await Promise.all(Array.from({ length: CALLERS }, async () => {
    while (count-- > 0) await make(entities, crypto.randomUUID());
  }));
}

async function measure(store: string, place: string, bytes: () => Promise<number>): Promise<void> {
  for (const [thing, make] of Object.entries(THINGS)) {
    await fill(place, 1, make);
    const before = await bytes();
    await fill(place, COUNT, make);
    console.log(`${store}, ${thing}: ${Math.round((await bytes() - before) / COUNT)} bytes`);
  }
}

await using stack = new AsyncDisposableStack();
const folder = stack.adopt(await Deno.makeTempDir(), (at) => Deno.remove(at, { recursive: true }));
await measure("SQLite", `${folder}/store.db`, async () => (await Deno.stat(`${folder}/store.db`)).size);
const { url } = stack.use(await PostgresServer.start());
const sql = stack.adopt(postgres(url), (sql) => sql.end());
await measure("PostgreSQL", url, async () => {
  await sql`vacuum full`;
  return Number((await sql`select pg_database_size(current_database()) as bytes`)[0]!["bytes"]);
});
