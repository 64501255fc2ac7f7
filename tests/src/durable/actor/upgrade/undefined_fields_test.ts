// A migration that leaves a new field undefined is reported, because the default would hide the lost value.

import { assertEquals } from "@std/assert";
import { ActorSystem, type Message } from "../../../../../mod.ts";
import { DurableActor, Entities, entity } from "../../../../../src/durable/mod.ts";
import type { Migration, StoredFields } from "../../../../../src/durable/mod.ts";
import { checkHistories } from "../../../../../src/testing/spi.ts";
import { AuditedStore } from "../../../../support/audited.ts";
import { Box, Boxes, open } from "../../collection/boxes.ts";

type Convert = (fields: StoredFields) => StoredFields;
const STORED = { stars: 5, box: { size: 1 } };
const INITIAL = { likes: 0, box: { size: 0, mm: 0 } };
const CASES: [Convert, reported: string[]][] = [
  [({ stars, box }) => ({ likes: stars.count, box }), ["likes"]],
  [({ stars, box }) => ({ likes: stars, box: { ...box, mm: box.sise } }), ["box.mm"]],
  [({ stars, box }) => ({ likes: stars, box: { ...box, size: undefined } }), []],
  [({ stars, box }) => ({ likes: stars, box, stars: undefined, optional: undefined }), []],
  [({ stars: _, box }) => ({ box }), []],
];
const fieldsIn = (texts: unknown[]) => texts.map((text) => /new field (\S+) is undefined/.exec(`${text}`)?.[1] ?? text);

type Put = Message<void> & { type: "put"; fields: object };
class Post extends DurableActor<Put, object> {
  put({ fields }: Put): void {
    Object.assign(this.state, fields);
  }
}
const Posts = entity<Put>("post");

Deno.test("checkHistories finds a new field that a migration of the state leaves undefined", async () => {
  const store = new AuditedStore();
  {
    await using system = new ActorSystem();
    await using entities = await Entities.open(system, { store });
    entities.host(Posts, () => new Post({ stars: 0, box: { size: 0 } }));
    await entities.at(Posts, "a").send({ type: "put", fields: STORED });
  }
  for (const [state, reported] of CASES) {
    const misfits = await checkHistories(store, Posts, () => new Post(INITIAL), { migrations: [{ state }] });
    assertEquals(fieldsIn(misfits.map(({ error }) => error)), reported);
  }
});

Deno.test("A new field that a row migration leaves undefined is reported without holding the actor", async () => {
  for (const [rows, reported] of CASES) {
    const store = new AuditedStore();
    {
      await using box = await open(store);
      await box.run(({ rows }) => rows.set(0, STORED));
    }
    const migrations: Migration[] = [{ collections: { rows } }];
    const misfits = await checkHistories(store, Boxes, () => new Box("rows", INITIAL), { migrations });
    assertEquals(fieldsIn(misfits.map(({ error }) => error)), reported);
    await using box = await open(store, { initial: INITIAL, migrations });
    await box.run(({ rows }) => rows.get(0));
    await box.clock.settle();
    assertEquals(fieldsIn(box.events.map((event) => event.kind === "unreadable" && event.error)), reported);
  }
});
