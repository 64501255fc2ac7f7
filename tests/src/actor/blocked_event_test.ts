import { assertEquals } from "@std/assert";
import { Actor, type ActorSystem, type Context, type Message, type SystemEvent } from "../../../mod.ts";
import type { ManualClock } from "../../../src/testing/manual_clock.ts";
import { recordEvents } from "../../support/record.ts";
import { spawnTaker, take } from "../../support/taker.ts";
import { VirtualSystem } from "../../support/virtual.ts";

/** The ends of every wait that took too long, by their ids. */
function blocked(events: readonly SystemEvent[]): { from: string | undefined; to: string; waitedMs: number }[] {
  return events.flatMap((event) =>
    event.kind === "blocked" ? [{ from: event.from?.id, to: event.to.id, waitedMs: event.waitedMs }] : []
  );
}

interface Go extends Message {
  readonly type: "go";
  readonly how: (ctx: Context<Go>) => unknown;
}

/** Does what it is told with its own context. */
class Goer extends Actor<Go> {
  async go({ how }: Go, ctx: Context<Go>): Promise<void> {
    await how(ctx);
  }
}

/** A taker whose mailbox of one is full, behind a handler that is held. */
async function spawnFull(system: ActorSystem, clock: ManualClock) {
  const full = spawnTaker(system, { name: "full", capacity: 1, held: true });
  for (const n of [0, 1]) {
    full.addr.trySend(take(n));
    await clock.settle();
  }
  return full;
}

Deno.test("a blocked event is emitted once, after a sender has waited 5 s and no earlier", async () => {
  await using system = new VirtualSystem();
  const { clock } = system;
  const events = recordEvents(system);
  const { addr, ledger } = await spawnFull(system, clock);
  for (const timeout of [4_999, 60_000]) addr.doSend(take(timeout), { timeout });
  await clock.advance(4_999);
  assertEquals(blocked(events), []);
  await clock.advance(1);
  assertEquals(blocked(events), [{ from: undefined, to: "/full", waitedMs: 5_000 }]);
  await clock.advance(20_000);
  assertEquals(blocked(events).length, 1);
  ledger.release();
  await clock.settle();
});

Deno.test("A blocked event names the actor that waits, whatever its handler has awaited before", async () => {
  await using system = new VirtualSystem();
  const { clock } = system;
  const events = recordEvents(system);
  const { addr: full, ledger } = await spawnFull(system, clock);
  const ways: Record<string, (ctx: Context<Go>) => unknown> = {
    tells: () => full.doSend(take(2)),
    asks: () => full.send(take(3), { timeout: Infinity }),
    "tells-later": async ({ signal }) => (await undefined, await full.doSend(take(4), { signal })),
    "asks-later": async ({ signal }) => (await undefined, await full.send(take(5), { signal, timeout: 60_000 })),
    "tells-after-timer":
      async () => (await new Promise((go) => clock.schedule(1, () => go(0))), await full.doSend(take(6))),
  };
  for (const [name, how] of Object.entries(ways)) {
    system.spawn(() => new Goer(), { name }).trySend({ type: "go", how });
    await clock.settle();
  }
  full.doSend(take(7));
  await clock.advance(5_001);
  const seen = blocked(events).map(({ from, to }) => `${from} to ${to}`);
  const known = ["/asks", "/asks-later", "/tells", "/tells-after-timer", "/tells-later", "undefined"];
  assertEquals(seen.sort(), known.map((from) => `${from} to /full`));
  ledger.release();
  await clock.settle();
  assertEquals(ledger.handled, [0, 1, 2, 3, 4, 5, 7, 6]);
});

Deno.test("a sender with a timeout above 5 s still times out after its blocked event", async () => {
  await using system = new VirtualSystem();
  const { addr } = await spawnFull(system, system.clock);
  const results: string[] = [];
  addr.doSend(take(2), { timeout: 8_000 }).then((result) => results.push(result));
  await system.clock.advance(7_999);
  assertEquals(results, []);
  await system.clock.advance(1);
  assertEquals(results, ["timeout"]);
});
