import { assertEquals } from "@std/assert";
import type { Message } from "../../../../../mod.ts";
import { EVENTS_PER_SNAPSHOT_MIN } from "../../../../../src/durable/actor/limits.ts";
import { DurableActor, entity, SqliteStore } from "../../../../../src/durable/mod.ts";
import { inFolder } from "../../../../support/folder.ts";
import { needs } from "../../../../support/permissions.ts";
import { Balance, live } from "../../accounts.ts";

needs("read", "write");

interface Grow extends Message<string> {
  readonly type: "grow";
  readonly times: number;
}
const Sums = entity<Grow>("sum");
class Sum extends DurableActor<Grow, Balance> {
  grow({ times }: Grow): string {
    for (let n = 0; n < times; n++) this.persist({ type: "added", n: Number.MAX_VALUE });
    return `${this.state.total}`;
  }
}

Deno.test("A number that events have made infinite is still infinite after a snapshot was due", () =>
  inFolder(async (folder) => {
    await using store = await SqliteStore.open(`${folder}/store.db`, { durability: "crash" });
    for (const times of [EVENTS_PER_SNAPSHOT_MIN, 0]) {
      await live(store, async (entities) => {
        entities.host(Sums, () => new Sum(new Balance()));
        assertEquals(await entities.at(Sums, "a").send({ type: "grow", times }), "Infinity");
      });
    }
  }));
