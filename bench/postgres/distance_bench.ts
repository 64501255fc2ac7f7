/**
 * New actors at a steady rate, each of which sets a timer, with the database 25 ms away. The latency of their replies
 * is given in round trips, which are measured through the same relay.
 *
 * @module
 */

import { ActorSystem, type Message, systemClock } from "@cinema/cinema";
import { DurableActor, type DurableContext, Entities, entity } from "@cinema/cinema/durable";
import { expectHandled, times } from "../support/compare.ts";
import { CLIENTS, inStore, type Trial } from "../../tests/postgres/clients.ts";
import { Relay } from "../../.tools/postgres/relay.ts";
import { PostgresServer } from "../../.tools/postgres/server.ts";

const LATENCY_MS = 25;
const PER_SECOND = 1_000;
const ACTORS = times(10 * PER_SECOND, 10);
const EXPIRY_MS = 500;

type CartMessage = (Message<void> & { readonly type: "open" }) | (Message<void> & { readonly type: "expire" });
const Carts = entity<CartMessage>("cart");
let expired = 0;
class Cart extends DurableActor<CartMessage, { isOpen: boolean }> {
  open(_: CartMessage, ctx: DurableContext<CartMessage>): void {
    this.state.isOpen = true;
    ctx.runLater(EXPIRY_MS, { type: "expire" });
  }
  expire(): void {
    this.state.isOpen = false;
    expired++;
  }
}

const sleep = (ms: number): Promise<void> => new Promise((resolve) => systemClock.schedule(Math.max(0, ms), resolve));

const percentile = (values: readonly number[], share: number): number =>
  values.toSorted((a, b) => a - b)[Math.floor(share * values.length)]!;

/** Opens carts on schedule, and returns how long after its scheduled time each was answered. */
async function openCarts(entities: Entities, count: number): Promise<number[]> {
  const replies: Promise<number>[] = [];
  for (const start = performance.now(); replies.length < count;) {
    const dueAt = start + 1_000 * replies.length / PER_SECOND;
    if (dueAt > performance.now()) await sleep(dueAt - performance.now());
    const reply = entities.at(Carts, crypto.randomUUID()).send({ type: "open" });
    replies.push(reply.then(() => performance.now() - dueAt, () => Infinity));
  }
  return await Promise.all(replies);
}

async function measure({ store, run }: Trial): Promise<string> {
  const trips: number[] = [];
  while (trips.length < 21) {
    const start = performance.now();
    await run("select 1");
    trips.push(performance.now() - start);
  }
  await using system = new ActorSystem();
  await using entities = await Entities.open(system, { store });
  entities.host(Carts, () => new Cart({ isOpen: false }));
  expired = 0;
  // The first ones take the shards, open the connections and have the code compiled.
  const first = await openCarts(entities, ACTORS / 5);
  const latencies = await openCarts(entities, ACTORS);
  const all = first.length + ACTORS;
  expectHandled([...first, ...latencies].filter(Number.isFinite).length, all);
  for (let waits = 0; expired < all && waits < 100; waits++) await sleep(100);
  expectHandled(expired, all);
  const trip = percentile(trips, 0.5);
  const [median, p99] = [0.5, 0.99].map((share) => (percentile(latencies, share) / trip).toFixed(1));
  return `all ${ACTORS} answered; median ${median}, p99 ${p99} round trips of ${trip.toFixed(1)} ms`;
}

for (const [client, connect] of Object.entries(CLIENTS)) {
  const name = `PostgreSQL ${LATENCY_MS} ms away: ${PER_SECOND} new actors a second with a timer each (${client})`;
  let result: string | undefined;
  Deno.bench({ name, n: 1, warmup: 0 }, async () => {
    // Deno runs it more than once, whatever `n` is.
    if (result !== undefined) return;
    await using server = await PostgresServer.start();
    await using relay = new Relay(server.url, { latencyMs: LATENCY_MS });
    result = await inStore(measure, { client: connect, url: relay.url });
  });
  globalThis.addEventListener("unload", () => result && console.log(`${name}: ${result}`));
}
