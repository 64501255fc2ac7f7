// The hooks of around() with the commits and the idempotency records of a real database.

import { assertEquals } from "@std/assert";
import { around, ask, Rejection } from "@cinema/cinema";
import { type DurableContextOf, DurableMethodActor, entity } from "@cinema/cinema/durable";
import { until } from "../support/patience.ts";
import { as } from "../support/tenants.ts";
import { Shop } from "./inbox_shop.ts";

class Till extends DurableMethodActor<{ count: number }> {
  add(): number {
    return ++this.state.count;
  }
  pass(_: object, ctx: DurableContextOf<Till>): void {
    ctx.tell(Tills, "next", { type: "add" });
  }
}

const Tills = entity<Till>("till");

Deno.test("A hook sees each call once, and its refusal leaves neither a stored reply nor a stored tell", async () => {
  await using shop = await Shop.open();
  await using node = await shop.node({ hostsEchoes: false });
  const { entities } = node;
  const ends: string[] = [];
  around(entities.system, async ({ key }, run) => void ends.push(`${key} ${await run().catch(String)}`));
  around(entities.system, async ({ meta, message }, run) => {
    await undefined;
    if (meta.tenant === "eve" && message.type === "add") throw new Rejection("Forbidden");
    return run();
  });
  entities.host(Tills, () => new Till({ count: 0 }));
  const add = (name: string) => as(name, () => ask(entities.at(Tills, "a", { idempotencyKey: "1" })).add());
  const replies = [];
  for (const name of ["eve", "ada", "eve", "ada"]) replies.push(await add(name).catch(({ message }) => message));
  assertEquals(replies, ["Forbidden", 1, "Forbidden", 1]);
  assertEquals(ends.splice(0).length, 4);

  for (const name of ["eve", "ada"]) await as(name, () => ask(entities.at(Tills, "a")).pass());
  await until(() => ends.length === 4);
  assertEquals(ends.toSorted(), ["a undefined", "a undefined", "next 1", "next Rejection: Forbidden"]);
  await shop.drained();

  ends.length = 0;
  for (const name of ["eve", "ada"]) {
    await as(name, () => shop.caller.tell(Tills, "b", { type: "add" }, { idempotencyKey: "1" }));
    await shop.drained();
  }
  await until(() => ends.length === 2);
  assertEquals(ends, ["b Rejection: Forbidden", "b 1"]);
});
