import { ActorSystem, MessageError } from "@cinema/cinema";
import { Entities, workflow } from "@cinema/cinema/durable";
import { ManualClock } from "@cinema/cinema/testing";
import { assertEquals, assertInstanceOf } from "@std/assert";
import { AuditedStore } from "../../../support/audited.ts";
import { recordLog } from "../../../support/recorded_log.ts";

const Parcels = workflow("parcel", (_: void, { sleep }) => sleep(86_400_000).then(() => "by the child"));
const Orders = workflow("order", (_: void, { call }) => call(Parcels, "p", undefined));

for (const isRepeated of [false, true]) {
  const then = isRepeated ? "and the next skip gives the result" : "and the workflow keeps waiting";
  Deno.test(`a skip of a call whose commit fails has no effect, ${then}`, async () => {
    using _log = recordLog();
    const clock = new ManualClock();
    const store = new AuditedStore();
    await using system = new ActorSystem({ clock, onUnobservedFailure: () => {} });
    await using entities = await Entities.open(system, { store });
    entities.host(Parcels);
    entities.host(Orders);
    const order = entities.at(Orders, "o");
    await order.start();
    await clock.advance(1_000);

    store.failCommits(1);
    const failed = order.skip("call parcel/p", "first").catch((error) => error);
    await clock.advance(100);
    const error = await failed;
    assertInstanceOf(error, MessageError);
    assertEquals(error.outcome, "not-delivered");
    if (isRepeated) assertEquals(await order.skip("call parcel/p", "second"), true);
    await clock.advance(10_000);
    assertEquals((await order.history())!.result, isRepeated ? "second" : undefined);
  });
}

Deno.test("a skip that ends a run before its next one is repeated if its commit fails", async () => {
  using _log = recordLog();
  const clock = new ManualClock();
  const store = new AuditedStore();
  await using system = new ActorSystem({ clock, onUnobservedFailure: () => {} });
  await using entities = await Entities.open(system, { store });
  const Mails = workflow("mail", (n: number, { step }) => step("send", () => n === 1 ? Promise.reject("503") : n));
  entities.host(Mails, { rerun: "wait" });
  const mail = entities.at(Mails, "a");
  for (const n of [1, 2]) await mail.start(n).then(() => clock.advance(100));

  store.failCommits(1);
  const skipped = mail.skip("send", 0);
  await clock.advance(10_000);
  assertEquals({ isSkipped: await skipped, result: (await mail.history())!.result }, { isSkipped: true, result: 2 });
});
