/**
 * A member whose orders pass through a key, an ordinary clerk and a stock key, which numbers them. With a store, the
 * clerk saves how many it has booked in its `stopped` hook. For the input `place FIRST COUNT`, the member places those
 * orders, and for `total` it prints what the clerks have saved.
 * @module
 */

import process from "node:process";
import { ask, type ContextOf, MethodActor, tell } from "@cinema/cinema";
import { DurableMethodActor, entity } from "@cinema/cinema/durable";
import { type MemberSetup, serve } from "./member.ts";

const ORDER_MS = 1_000;

class Stock extends MethodActor {
  count: number;

  constructor(count = 0) {
    super();
    this.count = count;
  }

  reserve(): number {
    return ++this.count;
  }
}
const Stocks = entity<Stock>("stock");

class Ledger extends DurableMethodActor<{ total: number }> {
  add({ count }: { count: number }): number {
    this.state.total += count;
    return this.state.total;
  }
}
const Ledgers = entity<Ledger>("ledger");

const { url }: MemberSetup = JSON.parse(process.argv[2]!);

await serve((entities) => {
  const ledger = () => ask(entities.at(Ledgers, "all"));

  class Clerk extends MethodActor {
    #count = 0;

    async book({ id }: { id: number }): Promise<void> {
      console.log(`booked ${id} ${await ask(entities.at(Stocks, "tea")).reserve()}`);
      this.#count++;
    }

    override async stopped(): Promise<void> {
      if (url !== undefined) await ledger().add({ count: this.#count });
    }
  }
  const clerk = entities.system.spawn(() => new Clerk());

  class Order extends MethodActor {
    async place({ id }: { id: number }, ctx: ContextOf<Order>): Promise<void> {
      await ctx.sleep(ORDER_MS);
      await tell(clerk).book({ id });
    }
  }
  const Orders = entity<Order>("order");

  entities.hostInMemory(Orders, () => new Order());
  entities.hostInMemory(Stocks, (_key, count?: number) => new Stock(count), { handover: ({ count }) => count });
  if (url !== undefined) entities.host(Ledgers, () => new Ledger({ total: 0 }));
  return async (line) => {
    if (line === "total") return console.log(`total ${await ledger().add({ count: 0 })}`);
    const [first, count] = line.split(" ").slice(1).map(Number) as [number, number];
    const ids = Array.from({ length: count }, (_, at) => first + at);
    const results = await Promise.all(ids.map((id) => tell(entities.at(Orders, `${id}`)).place({ id })));
    console.log(`accepted ${results.filter((result) => result === "sent").length} from ${first}`);
  };
});
