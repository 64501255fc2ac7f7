// `ShardDeliveries` with a stub for its shard, in virtual time.

import { assertEquals } from "@std/assert";
import type { Delivery } from "../../../../src/keyed/delivery.ts";
import {
  type DeliveringShard,
  ShardDeliveries,
  type ShardDeliveriesOptions,
} from "../../../../src/durable/delivery/shard_deliveries.ts";
import type { TellPacer } from "../../../../src/durable/shard/features.ts";
import type { DueTimer } from "../../../../src/store/store.ts";
import type { TellRow } from "../../../../src/store/turn.ts";
import { entityIdOf } from "../../../../src/keyed/entity_id.ts";
import { ManualClock } from "../../../../src/testing/manual_clock.ts";
import { test } from "../../../support/pure.ts";

const CART = entityIdOf("cart", "a");
const TELL: TellRow = { position: 1, n: 0, at: 0, target: CART, text: '{"type":"add"}' };
const TIMER: DueTimer = { stream: CART, name: "expire", dueAt: 100, text: '{"type":"expire"}' };

/** Deliveries whose store has `tells` and `timers`. A row leaves the store when it is delivered. */
function start(stored: { tells: TellRow[]; timers: DueTimer[] }) {
  const clock = new ManualClock();
  const startedAt = clock.now();
  const now = () => clock.now() - startedAt;
  const log: string[] = [];
  function send(entityId: string, { type, origin }: Delivery): Promise<void> {
    log.push(`${origin.kind} ${type} to ${entityId} at ${now()}`);
    stored[origin.kind === "tell" ? "tells" : "timers"] = [];
    return Promise.resolve();
  }
  const store = {
    answered: () => Promise.resolve(undefined),
    tells: () => Promise.resolve(stored.tells),
    dueTimers: (until: number) => Promise.resolve(stored.timers.filter(({ dueAt }) => dueAt <= until)),
    nextTimerAt: (after: number) => Promise.resolve(stored.timers.find(({ dueAt }) => dueAt > after)?.dueAt),
  };
  const pacer: TellPacer = {
    deliver(_target, { type }, deliver) {
      log.push(`paced ${type}`);
      return deliver();
    },
  };
  const shard = {
    clock,
    now,
    store,
    actors: { send },
    routes: { to: () => ({ send }) },
    unhosted: { check: () => true },
    kinds: new Map([["cart", {}]]),
    workflows: new Map(),
  };
  const options = { pacer, runtime: { timers: clock }, emit: ({ kind }: { kind: string }) => log.push(kind) };
  const deliveries = new ShardDeliveries(
    shard as unknown as DeliveringShard,
    options as unknown as ShardDeliveriesOptions,
  );
  deliveries.restart();
  return { clock, deliveries, log };
}

test("restart() delivers a stored tell through the pacer, and a stored timer when it is due", async () => {
  const { clock, deliveries, log } = start({ tells: [TELL], timers: [TIMER] });
  await clock.advance(1_000);
  assertEquals(log, ["paced add", `tell add to ${CART} at 0`, `timer expire to ${CART} at 100`]);
  assertEquals(deliveries.size, 0);
});

test("timersStored() schedules a new timer, and skips a cancelled one", async () => {
  const stored = { tells: [], timers: [] as DueTimer[] };
  const { clock, deliveries, log } = start(stored);
  await clock.advance(10);
  stored.timers = [TIMER];
  deliveries.timersStored(CART, new Map([["remind", undefined], ["expire", TIMER]]));
  await clock.advance(1_000);
  assertEquals(log, [`timer expire to ${CART} at 100`]);
});

test("close() leaves a timer in the store", async () => {
  const stored = { tells: [], timers: [TIMER] };
  const { clock, deliveries, log } = start(stored);
  await clock.advance(10);
  deliveries.close();
  await clock.advance(1_000);
  assertEquals({ log, timers: stored.timers }, { log: [], timers: [TIMER] });
});
