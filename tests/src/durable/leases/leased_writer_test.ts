import { assertEquals, assertNotEquals } from "@std/assert";
import type { Shard } from "../../../../src/durable/shard/shard.ts";
import { Heartbeat } from "../../../../src/durable/leases/heartbeat.ts";
import { LeasedWriter, type LeasedWriterOptions } from "../../../../src/durable/leases/leased_writer.ts";
import { ManualClock } from "../../../../src/testing/spi.ts";
import { AuditedStore } from "../../../support/audited.ts";
import { sharedStoreOf } from "../../durable/engines.ts";

Deno.test("After a gap in the lease, steps wait until the store has confirmed the claim", async () => {
  const clock = new ManualClock();
  const store = sharedStoreOf(new AuditedStore(), clock);
  const heartbeat = new Heartbeat(store, { self: "a", members: () => [] }, clock, () => {});
  await heartbeat.begin();
  let isConfirmed = false;
  const shard = { isOpen: true, gate: { confirmClaim: () => Promise.resolve(isConfirmed) } } as Shard;
  const writer = new LeasedWriter({ heartbeat, clock, shard: () => shard } as unknown as LeasedWriterOptions);
  assertEquals(writer.unconfirmed(), undefined);

  await clock.advance(10_000);
  const waiting = writer.unconfirmed();
  await clock.advance(2_000);
  assertEquals(heartbeat.isLeaseExpired, false);
  assertNotEquals(writer.unconfirmed(), undefined);

  isConfirmed = true;
  await Promise.all([waiting, clock.advance(1_000)]);
  assertEquals(writer.unconfirmed(), undefined);
});

Deno.test("A writer that waits for the store stops waiting as soon as its shard ends", async () => {
  const down = () => Promise.reject(new Error("The store is down"));
  const ended = new AbortController();
  const shard = { isOpen: true, ended: ended.signal, workflows: { size: 1 } };
  const heartbeat = { isFailing: true, checkLease: down, watchLease: () => () => false };
  const clock = new ManualClock();
  const options = { store: { settle: down }, heartbeat, grace: { isExposed: false }, clock, shard: () => shard };
  const writer = new LeasedWriter(options as unknown as LeasedWriterOptions);
  const done: string[] = [];
  writer.unconfirmed()!.then(() => done.push("confirmation"));
  writer.settle({} as never).catch(() => done.push("settlement"));
  await clock.advance(1_500);
  assertEquals(done, []);
  shard.isOpen = false;
  ended.abort();
  await clock.settle();
  assertEquals(done.sort(), ["confirmation", "settlement"]);
});
