// A commit with very many statements reaches the thread of SQLite in pieces.

import { assertEquals } from "@std/assert";
import { ActorSystem, type Message } from "../../../../mod.ts";
import { Collection, DurableActor, Entities, entity, SqliteStore } from "../../../../src/durable/mod.ts";
import { inFolder } from "../../../support/folder.ts";
import { needs } from "../../../support/permissions.ts";

needs("read", "write");

const ROWS = 14_000;
type Fill = Message & { type: "fill" };
const Tables = entity<Fill>("table");
const valueOf = (n: number) => `é😀\0${n}`;

class Table extends DurableActor<Fill, object> {
  rows = new Collection<number, string>(this, "rows");
  fill() {
    for (let n = 0; n < ROWS; n++) this.rows.set(n, valueOf(n));
  }
}

Deno.test("a turn that writes 14,000 rows stores each of them unchanged", () =>
  inFolder(async (folder) => {
    await using system = new ActorSystem({ askTimeout: 60_000 });
    await using store = await SqliteStore.open(`${folder}/store.db`, { durability: "crash" });
    await using entities = await Entities.open(system, { store });
    entities.host(Tables, () => new Table({}));
    await entities.at(Tables, "a").send({ type: "fill" });
    const rows = await Array.fromAsync(entities.inspect(Tables, "a").rows("rows"));
    assertEquals(rows.filter(({ key, value }) => value === valueOf(key as number)).length, ROWS);
  }));
