import { assertEquals, assertStrictEquals } from "@std/assert";
import { LocalEnvelope } from "../../../../../src/actor/runtime/sending/envelope.ts";
import { Waiter, type WaitResult } from "../../../../../src/actor/runtime/sending/waiter.ts";
import type { WaitingSenders } from "../../../../../src/actor/runtime/sending/waiting_senders.ts";
import { Mailbox } from "../../../../../src/actor/runtime/mailbox.ts";
import { forSeeds } from "../../../../support/seeded.ts";
import { take } from "../../../../support/taker.ts";

function waiter(n: number, size = 1): Waiter {
  return new Waiter(new LocalEnvelope(take(n), size));
}

function inLine({ first }: WaitingSenders): Waiter[] {
  const found: Waiter[] = [];
  for (let next = first; next !== undefined; next = next.next) found.push(next);
  return found;
}

Deno.test({
  name: "the queue of blocked senders keeps arrival order when any sender leaves",
  permissions: "none",
  async fn() {
    await forSeeds(100, (random) => {
      const { senderQueue } = new Mailbox({}, { isReady: false, reading() {}, received() {} });
      let model: Waiter[] = [];
      for (let step = 0; step < 60; step++) {
        if (random.next() < 0.6) {
          const joined = waiter(step, 1 + random.below(5));
          senderQueue.add(joined);
          model.push(joined);
        } else if (model.length > 0) {
          const leaving = random.pick(model);
          leaving.leave("aborted");
          model = model.filter((other) => other !== leaving);
        }
        assertEquals(inLine(senderQueue), model);
        assertEquals(senderQueue.senders, model.length);
        assertEquals(senderQueue.size, model.reduce((sum, each) => sum + each.size, 0));
      }
    });
  },
});

Deno.test({
  name: "an emptied queue of blocked senders has size 0, even after fractional sizes",
  permissions: "none",
  fn() {
    const { senderQueue } = new Mailbox({}, { isReady: false, reading() {}, received() {} });
    const waiters = [0.1, 0.2, 0.3].map((size, n) => waiter(n, size));
    for (const each of waiters) senderQueue.add(each);
    for (const each of waiters) each.leave("sent");
    assertEquals([senderQueue.senders, senderQueue.size, senderQueue.first], [0, 0, undefined]);
  },
});

Deno.test({
  name: "Waiter.leave() reports the result once and removes the waiter from its queue",
  permissions: "none",
  fn() {
    const { senderQueue } = new Mailbox({}, { isReady: false, reading() {}, received() {} });
    const told: WaitResult[] = [];
    const each = new Waiter(new LocalEnvelope(take(1), 1), undefined, 50);
    each.onLeave = (result) => told.push(result);
    senderQueue.add(each);
    each.leave("sent");
    each.leave("closed");
    each.expire();
    assertEquals([told, each.isDone, senderQueue.senders], [["sent"], true, 0]);
    assertStrictEquals(each.senderQueue, undefined);
  },
});

Deno.test({
  name: "Waiter.expire() reports a timeout, even if the waiter was never queued",
  permissions: "none",
  fn() {
    const told: WaitResult[] = [];
    const each = new Waiter(new LocalEnvelope(take(1), 1), undefined, 50);
    each.onLeave = (result) => told.push(result);
    each.expire();
    assertEquals([told, each.timeoutMs], [["timeout"], 50]);
  },
});
