// The tells to in-memory actors that lie in a PostgreSQL store of 5c11644e, which never deleted them.

import { assertEquals } from "@std/assert";
import { Entities } from "@cinema/cinema/durable";
import { hostRooms, NEWS } from "../src/durable/delivery/fixtures/room_tells.ts";
import { until } from "../support/patience.ts";
import { newDatabase, postgresJs } from "./clients.ts";

function readFixture(name: string): Promise<string> {
  return Deno.readTextFile(new URL(`fixtures/${name}`, import.meta.url));
}

/** Opens the released store, and returns the news that arrive until the store has no tell left. */
async function arrivingNews(): Promise<string[]> {
  await using database = await newDatabase();
  await using client = postgresJs(database.url, { max: 1 });
  const [tables] = (await readFixture("format_5.sql")).split(/^insert into cinema\./m);
  await client.run(tables + await readFixture("room_tells.sql"));
  await using entities = await Entities.open(database.url, { listen: "127.0.0.1" });
  const heard = hostRooms(entities);
  await until(async () => (await client.run("select from cinema.tell") as unknown[]).length === 0);
  return heard.sort();
}

Deno.test("The tells to in-memory actors in a released store arrive once more, and are then deleted", async () => {
  assertEquals(await arrivingNews(), [...NEWS.ofRoommates, ...NEWS.ofRooms]);
});
