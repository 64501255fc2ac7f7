// When a node looks at the inbox, steps in and reports. `tests/postgres/inbox_test.ts` has the real table.

import { assert, assertEquals, assertMatch } from "@std/assert";
import { type DurableEvent, DurableMethodActor, StoreError } from "@cinema/cinema/durable";
import { ManualClock } from "@cinema/cinema/testing";
import { HostedKind } from "../../../../src/durable/actor/hosted_kind.ts";
import type { Forward } from "../../../../src/durable/inbox/forwarder.ts";
import { InboxReader } from "../../../../src/durable/inbox/reader.ts";
import type { InboxRow } from "../../../../src/store/inbox.ts";

class Counter extends DurableMethodActor<object> {}

function newNode({ isFirst = true, isHostedElsewhere = false } = {}) {
  const clock = new ManualClock();
  const table = { rows: [] as InboxRow[], looks: 0, error: undefined as Error | undefined };
  const events: DurableEvent[] = [];
  const builtIns = { found() {}, has: () => true };
  const send = (_: string, { rows }: Forward) => Promise.resolve(table.rows.splice(0, rows.length).length);
  const reader = new InboxReader({
    context: { clock, builtIns, emit: (event: DurableEvent) => events.push(event) } as never,
    inbox: {
      heads: () => (table.looks++, table.error ? Promise.reject(table.error) : Promise.resolve(table.rows.slice(0, 1))),
      page: () => Promise.resolve({ round: 0, rows: table.rows }),
      forgetKey: () => Promise.resolve(),
    },
    routes: { to: () => ({ send }) } as never,
    now: () => clock.now(),
    hosted: new Map([["counter", new HostedKind("counter", () => new Counter({}) as never, {})]]),
    isFirst: () => isFirst,
    isHostedElsewhere: () => isHostedElsewhere,
  });
  const add = (kind: string) =>
    table.rows.push({ mark: "1", at: 0, verb: "tell", kind, key: "a", text: '{"type":"add"}' });
  return { clock, table, events, reader, add };
}

Deno.test("A node polls the inbox once a second while idle, and faster for ten seconds after a row", async () => {
  const { clock, table, add } = newNode();
  await clock.advance(60_000);
  assertEquals(table.looks, 60);
  add("counter");
  await clock.advance(5_000);
  add("counter");
  await clock.advance(50);
  assertEquals(table.rows, []);
  await clock.advance(11_000);
  table.looks = 0;
  await clock.advance(60_000);
  assertEquals(table.looks, 60);
});

Deno.test("A second node takes the inbox rows that the first has left for two seconds", async () => {
  const { clock, table, add } = newNode({ isFirst: false });
  add("counter");
  await clock.advance(1_900);
  assertEquals(table.rows.length, 1);
  await clock.advance(1_000);
  assertEquals(table.rows.length, 0);
});

Deno.test("Undelivered inbox rows are reported once, and are listed as stuck until they are gone", async () => {
  for (const [isHostedElsewhere, ms, why] of [[false, 5_000, /not hosted/], [true, 40_000, /taken none/]] as const) {
    const { clock, table, events, reader, add } = newNode({ isHostedElsewhere });
    add("other");
    await clock.advance(ms);
    assertEquals(events, []);
    await clock.advance(120_000);
    assertEquals([events.length, reader.stuck], [1, events]);
    assertMatch(`${reader.stuck[0]!.error}`, why);
    table.rows.pop();
    await clock.advance(1_000);
    assertEquals(reader.stuck, []);
  }
});

Deno.test("An inbox poll that keeps failing is reported once, unless the store is unreachable", async () => {
  const { clock, table, events, reader } = newNode();
  table.error = new StoreError("unreachable", "away");
  await clock.advance(5_000);
  const error = table.error = new StoreError("read-only", "permission denied");
  await clock.advance(5_000);
  assertEquals(events, [{ kind: "scan-failed", what: "tells", error }]);
  reader.close();
  table.looks = 0;
  await clock.advance(5_000);
  assert(table.looks === 0);
});
