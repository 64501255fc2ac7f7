/**
 * The warehouse's node. `main.ts` starts it, and tells it where to send traces and metrics. It exits when the shop has
 * left.
 *
 * @module
 */

import { Actor, ActorSystem, type Addr, type Context, type Message } from "@cinema/cinema";
import { ClusterNode } from "@cinema/cinema/cluster";
import { startTelemetry } from "@cinema/cinema/telemetry";
import { type Reserve, StockProtocol } from "./messages.ts";

interface Price extends Message<number> {
  readonly type: "price";
  readonly item: string;
}

class PriceList extends Actor<Price> {
  price({ item }: Price): number {
    return 100 * item.length;
  }
}

class Stock extends Actor<Reserve> {
  #prices!: Addr<Price>;

  override started(ctx: Context<Reserve>): void {
    this.#prices = ctx.spawnChild(() => new PriceList());
  }

  async reserve({ item }: Reserve, ctx: Context<Reserve>): Promise<number> {
    await ctx.sleep(5); // stands in for checking the shelf
    return await this.#prices.send({ type: "price", item });
  }
}

/** How long to wait for the shop before giving up. */
const PATIENCE_MS = 20_000;

startTelemetry({ legacyAttributes: false }); // before anything that it should trace
await using system = new ActorSystem();
await using node = new ClusterNode("warehouse", "127.0.0.1:0");
const events = node.events;
node.register("stock", system.spawn(() => new Stock()), StockProtocol);
await node.join([]);
console.log(node.addr);

const patience = setTimeout(() => Deno.exit(1), PATIENCE_MS);
for await (const event of events) if (event.kind === "left") break;
clearTimeout(patience);
