import { assertEquals } from "@std/assert";
import { PAGE_LENGTH } from "../../src/store/limits.ts";
import { batch, event } from "../src/durable/engines.ts";
import { rowsTurn } from "../src/store/row_rules.ts";
import { CLIENTS, inStore, postgresJs, serverUrl } from "./clients.ts";
import { behindPgBouncer, hasPgBouncer } from "./pgbouncer.ts";

const SHARDS = 20;
const TURNS = 20;

/** What postgres.js has to be told behind it, whatever it is used for. */
const clients = {
  ...CLIENTS,
  "npm:postgres": (url: string) => postgresJs(url, { prepare: false, "max_pipeline": 1 }),
};

for (const [name, client] of Object.entries(clients)) {
  Deno.test({
    name: `A store works behind PgBouncer in transaction mode (${name})`,
    ignore: !hasPgBouncer,
    fn: () =>
      behindPgBouncer(serverUrl(), (url) =>
        inStore(async ({ engine }) => {
          await Promise.all(Array.from({ length: SHARDS }, async (_, index) => {
            const shard = engine.shard("k", index);
            let { claim } = await shard.take("tests");
            for (let n = 1; n <= TURNS; n++) {
              const entityId = `k/${index}`;
              const written = Object.assign(rowsTurn(entityId, "x", [[`${n}`, "1"]]), { events: [event(n)] });
              assertEquals(await shard.commit(claim!, batch(claim!, written)), { kind: "stored" });
              claim = { ...claim!, position: n };
              assertEquals((await shard.eventsAfter(entityId, 0)).length, n);
              assertEquals((await shard.rowsAt(entityId, "x", [`${n}`], PAGE_LENGTH)).length, 1);
            }
          }));
          assertEquals((await engine.keys("k", { prefix: "", after: undefined, limit: 100 })).length, SHARDS);
        }, { client, url })),
  });
}
