/**
 * A busy system: customers order, payment gateways charge and sometimes fail, and a ledger cannot always keep up.
 * @module
 */

import { type ActorSystem, type AddrOf, type ContextOf, MethodActor, SupervisorStrategy, tell } from "@cinema/cinema";
import { startSessions } from "./sessions.ts";
import { startStudio } from "./studio.ts";

/** How long a gateway takes, in ms. */
const CHARGE_MS = 8;
/** How many charges a gateway handles before it fails. */
const CHARGES_MAX = 240;

class Gateway extends MethodActor {
  #charges: number;

  constructor(charges: number) {
    super();
    this.#charges = charges;
  }

  async charge(_: { cents: number }, ctx: ContextOf<Gateway>): Promise<void> {
    await ctx.sleep(CHARGE_MS);
    if (++this.#charges >= CHARGES_MAX) throw new Error("The card processor answered 503 Service Unavailable");
  }
}

/** The first instance starts with some charges, so that the gateways do not all fail at once. */
function wornOnce(worn: number): () => Gateway {
  let charges = worn;
  return () => {
    const gateway = new Gateway(charges);
    charges = 0;
    return gateway;
  };
}

/** How long an entry takes, in ms. In a rush, orders arrive faster than that. */
const BOOK_MS = 22;

class Ledger extends MethodActor {
  async book(_: { cents: number }, ctx: ContextOf<Ledger>): Promise<void> {
    await ctx.sleep(BOOK_MS);
  }
}

class Checkout extends MethodActor {
  #gateways: readonly AddrOf<Gateway>[] = [];
  #ledger!: AddrOf<Ledger>;
  #next = 0;

  override started(ctx: ContextOf<Checkout>): void {
    const strategy = SupervisorStrategy.restart(100, 60_000, { backoff: 1_500 });
    this.#gateways = [0, 90, 180].map((worn, i) =>
      ctx.spawnChild(wornOnce(worn), { name: `gateway-${i + 1}`, strategy })
    );
    this.#ledger = ctx.spawnChild(() => new Ledger(), { name: "ledger", capacity: 64 });
  }

  order({ cents }: { cents: number }): void {
    const gateway = this.#gateways[this.#next++ % this.#gateways.length]!;
    tell(gateway).charge({ cents });
    tell(this.#ledger).book({ cents });
  }
}

/** The interval between orders, in ms. */
const SHOPPING_MS = 100;
/** The number of intervals between two rushes, which is half a minute. */
const RUSH_TICKS = 300;

class Customers extends MethodActor {
  readonly #checkout: AddrOf<Checkout>;
  #ticks = 0;

  constructor(checkout: AddrOf<Checkout>) {
    super();
    this.#checkout = checkout;
  }

  override started(ctx: ContextOf<Customers>): void {
    ctx.runInterval(SHOPPING_MS, { type: "shopping" });
  }

  shopping(): void {
    const wave = Math.sin(2 * Math.PI * this.#ticks++ / RUSH_TICKS);
    const orders = Math.round(3.4 + 3 * wave + Math.random());
    for (let i = 0; i < orders; i++) tell(this.#checkout).order({ cents: 100 + i });
  }
}

/** Starts the shop, which runs until the system ends. Returns the address that takes orders. */
export function openShop(system: ActorSystem): AddrOf<Checkout> {
  const checkout = system.spawn(() => new Checkout(), { name: "checkout" });
  system.spawn(() => new Customers(checkout), { name: "customers" });
  startStudio(system);
  startSessions(system);
  return checkout;
}
