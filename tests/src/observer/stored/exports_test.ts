// The route that streams the export of a store.

import { assertEquals, assertMatch, assertRejects } from "@std/assert";
import { observer } from "../../../../src/observer/mod.ts";
import { ActorSystem } from "../../../../mod.ts";
import { DurableMethodActor, Entities, entity, MemoryStore, SqliteStore } from "../../../../src/durable/mod.ts";
import { ManualClock } from "../../../../src/testing/spi.ts";
import { needs } from "../../../support/permissions.ts";
import { client, TOKEN } from "../client.ts";

needs("read", "write");

class Note extends DurableMethodActor<{ text: string }> {
  write({ text }: { text: string }) {
    this.state.text = text;
  }
}
const Notes = entity<Note>("note");

const exportRequest = () =>
  new Request("http://localhost/export.jsonl", { headers: { authorization: `Bearer ${TOKEN}` } });

Deno.test("the export of a running store can be imported, and emits an audit event", async () => {
  const folder = await Deno.makeTempDir();
  try {
    await using entities = await Entities.open(`${folder}/a.db`);
    entities.host(Notes, () => new Note({ text: "" }));
    await entities.at(Notes, "1").send({ type: "write", text: "é€😀" });
    const events = entities.events;
    using page = observer(entities.system, { token: TOKEN, admin: true, history: false });
    await using copy = await SqliteStore.open(`${folder}/b.db`);
    await copy.import((await page(exportRequest())).body!);
    assertMatch(await new Response(copy.export()).text(), /"key":"1","state":\{"text":"é€😀"\}/);
    for await (const event of events) if (event.kind === "repaired") return assertEquals(event.action, "export");
  } finally {
    await Deno.remove(folder, { recursive: true });
  }
});

Deno.test("an export that fails, stalls or outlives the observer is aborted, and frees the store", async () => {
  const clock = new ManualClock();
  await using system = new ActorSystem({ clock });
  const store = new MemoryStore({ forgets: false });
  await using _entities = await Entities.open(system, { store });
  const page = observer(system, { token: TOKEN, admin: true, clock });
  const { ask } = client(page, (promise) => promise);
  assertMatch((await ask("export.jsonl")).body.error, /only SQLite and PostgreSQL/);

  let [open, failsAt] = [0, 0];
  Object.assign(store, {
    export() {
      let lines = 0;
      open++;
      return new ReadableStream(
        {
          pull(controller) {
            if (lines++ < failsAt) return controller.enqueue(new TextEncoder().encode("{}\n"));
            open--;
            controller.error(new Error("The disk is gone"));
          },
          cancel: () => void open--,
        },
        { highWaterMark: 0 },
      );
    },
  });
  const refused = await ask("export.jsonl");
  assertMatch(`${refused.status} ${refused.body.error}`, /^503 .*The disk is gone/);
  failsAt = 3;
  await assertRejects(() => ask("export.jsonl"), Error, "The disk is gone");

  failsAt = Infinity;
  await (await page(exportRequest())).body!.cancel();
  assertEquals(open, 0);
  const stalled = await page(exportRequest());
  assertEquals([(await ask("export.jsonl")).status, open], [409, 1]);
  await clock.advance(60_000);
  await assertRejects(() => stalled.text(), Error, "read nothing");
  const last = await page(exportRequest());
  page[Symbol.dispose]();
  await assertRejects(() => last.text(), Error, "disposed of");
  assertEquals(open, 0);
});
