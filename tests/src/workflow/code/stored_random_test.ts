// `fixtures/draws.jsonl` has a workflow that has stored how many random numbers it drew.

import { assertEquals } from "@std/assert";
import { ActorSystem, type UnobservedFailure } from "../../../../mod.ts";
import { Entities, SqliteStore } from "../../../../src/durable/mod.ts";
import { ManualClock } from "../../../../src/testing/spi.ts";
import { needs } from "../../../support/permissions.ts";
import { Jobs } from "../jobs.ts";

needs("read", "write");

Deno.test("a stored fixture's count of random draws is still checked on replay", async () => {
  for (const length of [2, 3]) {
    const folder = await Deno.makeTempDir();
    const failures: UnobservedFailure[] = [];
    {
      await using system = new ActorSystem({ clock: new ManualClock(), onUnobservedFailure: (f) => failures.push(f) });
      await using store = await SqliteStore.open(`${folder}/store.db`);
      await store.import((await Deno.open(new URL("../fixtures/draws.jsonl", import.meta.url))).readable);
      await using entities = await Entities.open(system, { store });
      entities.host(Jobs, async (_, { receive }) => [Array.from({ length }, Math.random), await receive("note")]);
      await entities.at(Jobs, "drawn").send({ type: "note", text: "" });
      await entities.at(Jobs, "drawn").result();
    }
    await Deno.remove(folder, { recursive: true });
    assertEquals(failures.length, length - 2);
  }
});
