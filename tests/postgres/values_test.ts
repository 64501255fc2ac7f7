// Values beyond JSON in PostgreSQL, whose columns take only JSON.

import { ActorSystem } from "@cinema/cinema";
import { Entities } from "@cinema/cinema/durable";
import { assertWritten, Boxes, Late, READ } from "../src/durable/values/program.ts";
import { inStore } from "./clients.ts";

Deno.test("Non-JSON values in a stored fixture can be read and stored again", () =>
  inStore(async ({ store }) => {
    await store.import((await Deno.open(new URL("../src/durable/values/stored.jsonl", import.meta.url))).readable);
    await using system = new ActorSystem({ onUnobservedFailure: () => {} });
    await using entities = await Entities.open(system, { store });
    await assertWritten(entities, async () => {
      for (const box of [entities.at(Boxes, "timer"), entities.at(Late, "tell")]) {
        while (await box.send(READ) === null) await system.clock.yield();
      }
    });
  }));
