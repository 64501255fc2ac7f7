// What an actor remembers of its senders.

import { assertEquals, assertLess } from "@std/assert";
import { tell } from "@cinema/cinema";
import { type Contacts, noteContact } from "../../../../../src/actor/runtime/sending/contacts.ts";
import { cellOf } from "../../../../../src/actor/runtime/sending/sending.ts";
import { test } from "../../../../support/pure.ts";
import { type ReporterAddr, run, StandstillStage } from "./standstill_stage.ts";

/** Lets new actors each tell `to` once and stop, one after another. */
async function tellFromStrangers(stage: StandstillStage, to: ReporterAddr, count: number): Promise<void> {
  for (let n = 0; n < count; n++) await stage.add({}, (ctx) => tell(to).report().then(() => ctx.stop())).closed;
}

/** Adds so many contacts that those with living senders are forgotten too, until the stage is disposed of. */
function exceedKeptSenders(stage: StandstillStage): void {
  const cells = Array.from({ length: 230 }, () => cellOf(stage.add())!);
  for (const from of cells) for (const to of cells) noteContact(from, to);
}

/** The contacts that those of `actor` keep in memory. */
function keptBy(actor: ReporterAddr): Contacts[] {
  const kept = new Set<Contacts | undefined>([cellOf(actor)!.contacts]);
  for (const contacts of kept) {
    kept.add(contacts?.lastSent?.to).add(contacts?.lastReceived?.from);
    for (const from of contacts?.senders?.keys() ?? []) kept.add(from);
  }
  return [...kept].filter((contacts) => contacts !== undefined);
}

test("an actor that short-lived actors tell remembers only a few of them, and keeps none of their cells", async () => {
  await using stage = new StandstillStage();
  const hub = stage.add();
  await tellFromStrangers(stage, hub, 1_000);
  const kept = keptBy(hub);
  assertLess(kept.length, 25);
  assertEquals(kept.flatMap(({ cell }) => cell?.id ?? []), [hub.id]);
});

test("actors that each spawn a successor and end leave no chain of contacts", async () => {
  await using stage = new StandstillStage();
  const last = Promise.withResolvers<ReporterAddr>();
  const spawn = (left: number): ReporterAddr =>
    stage.add({}, (ctx) => {
      if (left === 0) return last.resolve(ctx.address);
      spawn(left - 1);
      ctx.stop();
    });
  spawn(500);
  assertLess(keptBy(await last.promise).length, 50);
});

test("a handler still reaches its worker through a desk that many others have told since", async () => {
  await using stage = new StandstillStage();
  exceedKeptSenders(stage);
  const boss = stage.add();
  const desk = stage.add();
  const worker = stage.add();
  const metrics = stage.add();
  run(boss, async () => {
    await run(desk, () => run(worker, () => void stage.wait(10).then(() => stage.report(boss, 300))));
    await tell(metrics).report();
    await stage.wait(5_000);
  });
  await stage.clock.settle();
  await tellFromStrangers(stage, desk, 100);
  await tellFromStrangers(stage, worker, 100);
  await stage.clock.advance(2_000);
  assertEquals(stage.sent, 300);
});

test("a worker remembers the sender of its job while the messages of many others queue behind it", async () => {
  await using stage = new StandstillStage();
  exceedKeptSenders(stage);
  const boss = stage.add();
  const desk = stage.add();
  const worker = stage.add();
  const metrics = stage.add();
  const delegate = async () => {
    await run(worker, () => stage.report(boss, 300));
    await tell(metrics).report();
  };
  run(boss, () => run(desk, delegate).then(() => stage.wait(5_000)));
  await stage.clock.settle();
  await tellFromStrangers(stage, worker, 100);
  await stage.clock.advance(2_000);
  assertEquals(stage.sent, 300);
});

for (const isCrowded of [true, false]) {
  const verb = isCrowded ? "forgets" : "remembers";
  test(`an actor ${verb} an old, living sender while a thread has ${isCrowded ? "many" : "few"} contacts`, async () => {
    await using stage = new StandstillStage();
    const desk = stage.add();
    const worker = stage.add();
    const metrics = stage.add();
    if (isCrowded) exceedKeptSenders(stage);
    run(desk, () => tell(worker).report().then(() => tell(metrics).report()));
    await stage.clock.settle();
    await tellFromStrangers(stage, worker, 100);
    assertEquals(keptBy(worker).includes(cellOf(desk)!.contacts!), !isCrowded);
  });
}
