// Replies of in-memory actors that would not reach another node as they are.

import { assertEquals, assertRejects } from "@std/assert";
import { ask, MethodActor, Rejection } from "@cinema/cinema";
import { entity } from "@cinema/cinema/durable";
import { test } from "../../../support/pure.ts";
import { recordLog } from "../../../support/recorded_log.ts";
import { senderAndHost } from "./sender_and_host.ts";

class Price {
  readonly cents = 250;
}

class Shelf extends MethodActor {
  price(): unknown {
    return { price: new Price() };
  }
  statistics(): unknown {
    return { mean: NaN, at: new Date(0) };
  }
  buy(): void {
    throw new Rejection("Too dear", new Price());
  }
}
const Shelves = entity<Shelf>("shelf");

test("a reply from another node is refused if it would lose a class, but a rejection is not", async () => {
  using _log = recordLog();
  const { sim, sender, host } = await senderAndHost();
  host.hostInMemory(Shelves, () => new Shelf());
  const shelf = ask(sender.at(Shelves, "a"));
  await assertRejects(() => sim.run(shelf.price()), Error, "Price");
  assertEquals(await sim.run(shelf.statistics()), { mean: NaN, at: new Date(0) });
  const { detail } = await assertRejects(() => sim.run(shelf.buy()), Rejection);
  assertEquals(detail, { cents: 250 });
});
