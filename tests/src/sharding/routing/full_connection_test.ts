// Tells for a stuck key on another node, which are more than its connection holds.

import { assertEquals } from "@std/assert";
import { ask, MethodActor, tell } from "@cinema/cinema";
import { entity, MemoryStore } from "@cinema/cinema/durable";
import { range, senderAndHost } from "./sender_and_host.ts";

/** Together, these tells exceed the 16 MiB that may wait for a connection. */
const TELLS = 1_000;
const TEXT = "x".repeat(40_000);

/** Counts how often a tell of this test is encoded, until the result is disposed of. */
function countEncodings(): { count: number } & Disposable {
  const { stringify } = JSON;
  const counter = { count: 0, [Symbol.dispose]: () => void (JSON.stringify = stringify) };
  JSON.stringify = (...args: unknown[]): string => {
    const text = Reflect.apply(stringify, JSON, args);
    if (text?.length > TEXT.length) counter.count++;
    return text;
  };
  return counter;
}

Deno.test("tells that a full connection has refused are not encoded while they wait, and let other keys pass", async () => {
  const database = Promise.withResolvers<void>();
  const added: number[] = [];
  class Ledger extends MethodActor {
    async add({ n }: { n: number; text: string }): Promise<void> {
      await database.promise;
      added.push(n);
    }
    ping(): void {}
  }
  const Ledgers = entity<Ledger>("ledger");
  // With one shard, the other key shares the buffer of the stuck one.
  const { sim, sender, host } = await senderAndHost(new MemoryStore({ shards: 1 }));
  host.hostInMemory(Ledgers, () => new Ledger());
  await sim.run(ask(sender.at(Ledgers, "stuck")).ping());
  using encodings = countEncodings();
  for (const n of range(TELLS)) {
    tell(sender.at(Ledgers, "stuck")).add({ n, text: TEXT });
    // A pause keeps the tells from counting as one burst, which may exceed the bound.
    if (n % 100 === 99) await sim.advance(600);
  }
  await sim.advance(1_000);
  const before = encodings.count;
  await sim.run(ask(sender.at(Ledgers, "other")).ping());
  await sim.advance(3_000);
  assertEquals({ hasCounted: before >= TELLS, again: encodings.count - before }, { hasCounted: true, again: 0 });
  database.resolve();
  await sim.advance(10_000);
  assertEquals(added, range(TELLS));
});
