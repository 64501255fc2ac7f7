// The tells that a moving key has not handled in time go to its next owner.

import { assert, assertEquals, assertLess, assertMatch, assertStringIncludes } from "@std/assert";
import { ask, MethodActor, registerClass, SupervisorStrategy, type SystemEvent, tell } from "../../../../mod.ts";
import { type DurableContextOf, DurableMethodActor, entity } from "../../../../src/durable/mod.ts";
import {
  type Fleet,
  HANDOVER,
  type HostOptions,
  List,
  Lists,
  type Member,
  testBoth,
  testWithoutStore,
  testWithStore,
} from "./fleet.ts";

const numbers = (count: number, first = 0) => Array.from({ length: count }, (_, at) => `${first + at}`);

/** The items that each node has handled for a key. */
function handledBy({ lives }: Fleet, key = "a"): Record<string, string[]> {
  const groups = Object.groupBy(lives.filter((life) => life.key === key), ({ node }) => node);
  return Object.fromEntries(Object.entries(groups).map(([node, own]) => [node, own!.flatMap(({ items }) => items)]));
}

const handled = (fleet: Fleet, key = "a") => Object.values(handledBy(fleet, key)).flat();

/** Starts a sender and a host, whose key "a" accepts `count` tells of 100 ms. */
async function startBacklog(fleet: Fleet, count: number, options: HostOptions = {}) {
  const web = await fleet.start("web");
  const old = await fleet.start("old", options);
  const list = web.entities.at(Lists, "a");
  await fleet.sim.run(Promise.all(numbers(count).map((item) => tell(list).add({ item, ms: 100 }))));
  return { web, old, list };
}

function recordDeadLetters({ system }: Member): Extract<SystemEvent, { kind: "dead-letter" }>[] {
  const letters: Extract<SystemEvent, { kind: "dead-letter" }>[] = [];
  system.events.pipeTo(
    new WritableStream({ write: (event) => void (event.kind === "dead-letter" && letters.push(event)) }),
  );
  return letters;
}

testBoth("the tells that are left at half of a close move, and come before later messages", async (fleet) => {
  const { old, list } = await startBacklog(fleet, 150);
  await fleet.start("new", {});
  const closed = old.entities.close();
  await fleet.sim.advance(1_000);
  for (const item of numbers(10, 150)) tell(list).add({ item });
  await fleet.sim.run(closed);
  await fleet.sim.advance(15_000);
  assertEquals(handled(fleet), numbers(160));
  assert(Math.abs(handledBy(fleet)["old"]!.length - 52) < 5, `${handledBy(fleet)["old"]}`);
  assertEquals({ overlaps: fleet.overlaps, log: fleet.logged("tells-dropped") }, { overlaps: [], log: "" });
});

testWithoutStore("system.shutdown() moves a backlog", async (fleet) => {
  const { old } = await startBacklog(fleet, 150);
  await fleet.start("new", {});
  await fleet.sim.run(old.system.shutdown());
  await fleet.sim.advance(15_000);
  assertEquals(handled(fleet), numbers(150));
});

testWithoutStore("a backlog that needs under half of the timeout stays", async (fleet) => {
  const { old } = await startBacklog(fleet, 45);
  await fleet.start("new", {});
  await fleet.sim.run(old.entities.close());
  assertEquals(handledBy(fleet), { old: numbers(45) });
});

for (const [stopTimeout, oldMax] of [[undefined, 150], [2_000, 15]] as const) {
  testWithoutStore(`a join loses no tell, with the stopTimeout ${stopTimeout}`, async (fleet) => {
    const options = stopTimeout ? { stopTimeout } : {};
    const old = await fleet.start("old", options);
    const keys = [..."abcdef"];
    for (const key of keys) for (const item of numbers(150)) tell(old.entities.at(Lists, key)).add({ item, ms: 100 });
    await fleet.start("new", options);
    await fleet.sim.advance(20_000);
    const moved = fleet.lives.filter(({ stopReason }) => stopReason === "moved").map(({ items }) => items.length);
    assert(moved.length > 0 && moved.every((count) => count > oldMax - 10 && count <= oldMax), `${moved}`);
    for (const key of keys) assertEquals(handled(fleet, key), numbers(150));
  });
}

testWithoutStore("tells move to a host without handover, and the lost state is logged", async (fleet) => {
  const { old } = await startBacklog(fleet, 150, HANDOVER);
  await fleet.start("new", {});
  await fleet.sim.run(old.entities.close());
  await fleet.sim.advance(15_000);
  assertEquals(handled(fleet), numbers(150));
  assertStringIncludes(fleet.logged("state-lost"), "a host without handover");
});

testWithoutStore("a next owner that closes passes the tells on, ahead of its own", async (fleet) => {
  const { old, list } = await startBacklog(fleet, 150);
  const second = await fleet.start("second", {});
  old.entities.close();
  await fleet.sim.advance(1_000);
  await fleet.sim.run(Promise.all(numbers(100, 150).map((item) => tell(list).add({ item, ms: 100 }))));
  await fleet.start("third", {});
  await fleet.sim.run(second.entities.close());
  await fleet.sim.advance(25_000);
  assertEquals(handled(fleet), numbers(250));
});

testWithoutStore("the tells of an actor that never got its key move behind those of its predecessor", async (fleet) => {
  const { old, list } = await startBacklog(fleet, 150);
  const second = await fleet.start("second", {});
  old.entities.close();
  await fleet.sim.advance(300);
  await fleet.sim.run(Promise.all(numbers(10, 150).map((item) => tell(list).add({ item }))));
  await fleet.start("third", {});
  await fleet.sim.run(second.entities.close({ timeout: 4_500 }));
  await fleet.sim.advance(25_000);
  assertEquals(handled(fleet), numbers(160));
});

testWithoutStore("the last host handles the tells that arrive after its close has begun", async (fleet) => {
  const { old, list } = await startBacklog(fleet, 52, { stopMs: 1_000 });
  await fleet.sim.run(Promise.all(numbers(18, 52).map((item) => tell(list).add({ item }))));
  const last = await fleet.start("new", {});
  old.entities.close();
  await fleet.sim.advance(5_300);
  await fleet.sim.run(last.entities.close({ timeout: 1_200 }));
  assertEquals(handled(fleet), numbers(70));
});

testWithoutStore("a host goes on with its backlog if the next owner is silent", async (fleet) => {
  const { old } = await startBacklog(fleet, 70);
  await fleet.start("new", {});
  const closed = old.entities.close();
  await fleet.sim.advance(1_000);
  fleet.sim.pause("new", 20_000);
  await fleet.sim.run(closed);
  assertEquals(handledBy(fleet), { old: numbers(70) });
});

testWithoutStore("a backlog stays if all hosts are closing", async (fleet) => {
  const { old } = await startBacklog(fleet, 70);
  const last = await fleet.start("new", {});
  const closed = old.entities.close();
  await fleet.sim.advance(1_000);
  last.entities.close({ timeout: 6_000 });
  await fleet.sim.run(closed);
  assertEquals(handledBy(fleet), { old: numbers(70) });
});

testWithoutStore("a mailbox of asks is not cut at half of a close", async (fleet) => {
  const { old, list } = await startBacklog(fleet, 0);
  const asks = numbers(70).map((item) => ask(list).add({ item, ms: 100 }, { timeout: 60_000 }));
  await fleet.sim.advance(100);
  await fleet.start("new", {});
  await fleet.sim.run(Promise.all([old.entities.close(), ...asks]));
  assertEquals(handledBy(fleet), { old: numbers(70) });
});

testWithoutStore("tells move if their mailbox ends in a shutdown before its shard begins to move", async (fleet) => {
  const old = await fleet.start("old", { strategy: SupervisorStrategy.restart(0, 1_000) });
  await fleet.start("new", {});
  await fleet.sim.advance(1_000);
  await fleet.add(old, "first");
  const { key } = fleet.lives.find(({ node }) => node === "old")!;
  const list = tell(old.entities.at(Lists, key));
  list.add({ item: "slow", ms: 1_000 });
  list.fail();
  for (const item of numbers(5)) list.add({ item });
  const ordinary = old.system.spawn(() => new List({ key: "", node: "old", items: [], hasEnded: false }, {}));
  tell(ordinary).add({ item: "delays the move", ms: 2_000 });
  await fleet.sim.run(old.system.shutdown());
  await fleet.sim.advance(1_000);
  assertEquals(handledBy(fleet, key), { old: ["first", "slow"], new: numbers(5) });
});

testWithoutStore("the tells behind a handler that hangs move, and an earlier ask fails", async (fleet) => {
  const { old, list } = await startBacklog(fleet, 0);
  tell(list).add({ item: "hung", ms: 60_000 });
  const asked = ask(list).add({ item: "overtaken" }, { timeout: 60_000 }).catch(({ outcome }) => outcome);
  await fleet.sim.run(Promise.all(numbers(5).map((item) => tell(list).add({ item }))));
  await fleet.start("new", {});
  await fleet.sim.run(old.entities.close());
  await fleet.sim.advance(1_000);
  assertEquals({ handled: handled(fleet), asked: await asked }, { handled: numbers(5), asked: "not-delivered" });
});

testWithoutStore("the tells behind a handler that outlasts its stopTimeout move in a join", async (fleet) => {
  const old = await fleet.start("old", { stopTimeout: 1_000 });
  const keys = [..."abcdef"];
  for (const key of keys) {
    tell(old.entities.at(Lists, key)).add({ item: "hung", ms: 60_000 });
    for (const item of numbers(5)) tell(old.entities.at(Lists, key)).add({ item });
  }
  await fleet.start("new", {});
  await fleet.sim.advance(10_000);
  const moved = fleet.running.filter(({ node }) => node === "new").map(({ items }) => items);
  assert(moved.length > 0);
  assertEquals(moved, moved.map(() => numbers(5)));
});

testWithoutStore("an ask behind the moved tells is resent, unless a later tell has overtaken it", async (fleet) => {
  const { old, list } = await startBacklog(fleet, 100);
  const add = (item: string) =>
    ask(list).add({ item }, { timeout: 60_000 }).then(() => "answered", (error) => error.outcome);
  const before = add("before");
  await fleet.sim.run(tell(list).add({ item: "100" }));
  const after = add("101");
  await fleet.start("new", {});
  await fleet.sim.run(old.entities.close());
  assertEquals(await fleet.sim.run(Promise.all([before, after])), ["not-delivered", "answered"]);
  assertEquals(handled(fleet), numbers(102));
});

testWithoutStore("a tell that has bounced does not fail an earlier ask", async (fleet) => {
  const { old, list } = await startBacklog(fleet, 0, { capacity: 2, stopTimeout: 1_000 });
  tell(list).add({ item: "0", ms: 800 });
  tell(list).add({ item: "1" });
  const asked = ask(list).add({ item: "2" });
  const told = tell(list).add({ item: "3" });
  await fleet.start("new", {});
  await fleet.sim.run(Promise.all([old.entities.close(), asked, told]));
  assertEquals(handledBy(fleet), { old: ["0"], new: ["1", "2", "3"] });
});

testWithoutStore("tells of any size and text move through the smallest frames", async (fleet) => {
  const small = { frameBytesMax: 262_144 };
  const old = await fleet.start("old", {}, small);
  const items = ["€".repeat(200_000), `a${"😀".repeat(100_000)}`, "😀".repeat(100_000), 'line\nbreak "\\n" \ud83d'];
  const list = tell(old.entities.at(Lists, "a"));
  for (const item of numbers(60)) list.add({ item, ms: 100 });
  for (const item of items) list.add({ item });
  await fleet.start("new", {}, small);
  await fleet.sim.run(old.entities.close());
  await fleet.sim.advance(5_000);
  assert(handled(fleet).join() === [...numbers(60), ...items].join());
});

testBoth("the backlogs of 200 keys move over a link with a delay of 50 ms", async (fleet) => {
  const old = await fleet.start("old", {});
  for (const key of numbers(200)) {
    for (const item of numbers(8)) tell(old.entities.at(Lists, key)).add({ item, ms: 1_500 });
  }
  await fleet.sim.advance(100);
  await fleet.start("new", {});
  fleet.sim.setDelay([50, 50]);
  await fleet.sim.run(old.entities.close());
  await fleet.sim.advance(15_000);
  for (const key of numbers(200)) assertEquals(handled(fleet, key), numbers(8));
});

testWithoutStore("a tell that cannot travel is a dead letter of its actor, and the others move", async (fleet) => {
  class Unexposed extends MethodActor {}
  const { old } = await startBacklog(fleet, 60);
  const letters = recordDeadLetters(old);
  const stranded = { type: "add", item: "stranded", replyTo: old.system.spawn(() => new Unexposed()) } as const;
  old.entities.at(Lists, "a").doSend(stranded);
  tell(old.entities.at(Lists, "a")).add({ item: "60" });
  await fleet.start("new", {});
  await fleet.sim.run(old.entities.close());
  await fleet.sim.advance(5_000);
  assertEquals(handled(fleet), numbers(61));
  assertEquals(
    letters.map(({ addr, message, reason }) => ({ id: addr.id, isAlive: addr.isAlive, message, reason })),
    [{ id: "/list/a", isAlive: false, message: stranded, reason: "stopped" }],
  );
  assertMatch(fleet.logged("tells-dropped"), /\/list\/a.*cannot be sent to another node/);
});

testWithoutStore("tells that no next owner has confirmed are dead letters, and nobody handles them", async (fleet) => {
  const { old } = await startBacklog(fleet, 100, { stopMs: 1_000 });
  const letters = recordDeadLetters(old);
  await fleet.start("new", {});
  const closed = old.entities.close();
  await fleet.sim.advance(5_500);
  fleet.sim.crash("new");
  await fleet.start("third", {});
  await fleet.sim.run(closed);
  await fleet.sim.advance(20_000);
  const lost = letters.map(({ message }) => Reflect.get(message, "item"));
  assertLess(handled(fleet).length, 60);
  assertEquals([...handled(fleet), ...lost], numbers(100));
  assertEquals(new Set(letters.map(({ reason }) => reason)), new Set(["stopped"]));
  assertStringIncludes(fleet.logged("tells-dropped"), "its key moved before it was handled");
});

testWithoutStore('tells whose confirmation is lost are handled once, and reported as "abandoned"', async (fleet) => {
  const { old } = await startBacklog(fleet, 100);
  const letters = recordDeadLetters(old);
  await fleet.start("new", {});
  fleet.sim.setDelay([20, 20]);
  const closed = old.entities.close();
  await fleet.sim.until(() => fleet.lives.length === 2);
  fleet.sim.partition(["old"], ["new"]);
  await fleet.sim.run(closed);
  await fleet.sim.advance(5_000);
  assertEquals(handled(fleet), numbers(100));
  assertEquals(new Set(letters.map(({ reason }) => reason)), new Set(["abandoned"]));
});

testWithoutStore("a host reports the tells that only pass through it, if nobody takes them", async (fleet) => {
  const { old } = await startBacklog(fleet, 100);
  const second = await fleet.start("second", {});
  const events = Array.fromAsync(second.entities.events);
  old.entities.close();
  await fleet.sim.advance(1_000);
  await fleet.start("third", {});
  const closed = second.entities.close();
  await fleet.sim.advance(3_900);
  fleet.sim.pause("third", 20_000);
  await fleet.sim.run(closed);
  const failures = (await fleet.sim.run(events)).filter(({ kind }) => kind === "delivery-failed");
  assertEquals(failures.length, 100 - handled(fleet).length);
});

testWithoutStore("a moved tell that the next host cannot decode is a dead letter there", async (fleet) => {
  class Price {}
  const { old } = await startBacklog(fleet, 60);
  const decode = () => fleet.lives[0]!.hasEnded ? JSON.parse("not a price") : new Price();
  registerClass("PriceOfAMovedTell", Price, { encode: () => 0, decode });
  old.entities.at(Lists, "a").doSend({ type: "add", item: "unknown", price: new Price() } as never);
  tell(old.entities.at(Lists, "a")).add({ item: "60" });
  const letters = recordDeadLetters(await fleet.start("new", {}));
  await fleet.sim.run(old.entities.close());
  await fleet.sim.advance(5_000);
  assertEquals(handled(fleet), numbers(61));
  assertEquals(letters.map(({ message }) => message), [{ type: "add" }]);
});

testWithoutStore("a moved tell whose size cannot be measured is a dead letter of the next actor", async (fleet) => {
  const { old } = await startBacklog(fleet, 70);
  const size = (message: object) => Reflect.get(message, "item") === "69" ? NaN : 1;
  const letters = recordDeadLetters(await fleet.start("new", { mailbox: { highWaterMark: 4, size } }));
  await fleet.sim.run(old.entities.close());
  await fleet.sim.advance(5_000);
  assertEquals(handled(fleet), numbers(69));
  assertEquals(letters.map(({ reason }) => reason), ["refused"]);
});

class Sender extends DurableMethodActor<object> {
  send({ item }: { item: string }, ctx: DurableContextOf<Sender>): void {
    ctx.tell(Lists, "a", { type: "add", item });
  }
}
const Senders = entity<Sender>("sender");

for (const [backlog, isLastInMove] of [[60, true], [120, false]] as const) {
  testWithStore(`the stored tells behind ${backlog} other tells keep their order in a move`, async (fleet) => {
    const { web, old, list } = await startBacklog(fleet, backlog);
    web.entities.host(Senders, () => new Sender({}));
    const store = (item: string) => fleet.sim.run(ask(web.entities.at(Senders, "a")).send({ item }));
    await store("first");
    await fleet.sim.advance(100);
    await fleet.sim.run(tell(list).add({ item: "plain" }));
    if (!isLastInMove) await store("second");
    await fleet.start("new", {});
    const closed = old.entities.close();
    await fleet.sim.advance(2_000);
    if (isLastInMove) await store("second");
    await fleet.sim.run(closed);
    await fleet.sim.advance(10_000);
    assertEquals(handled(fleet).filter((item) => item === "first" || item === "second"), ["first", "second"]);
  });
}

testWithStore(
  "the large tells of one key delay neither the other keys of its shard nor their states",
  async (fleet) => {
    const old = await fleet.start("old", HANDOVER);
    const item = "x".repeat(200_000);
    for (const _ of numbers(70)) tell(old.entities.at(Lists, "a")).add({ item: "", ms: 75 });
    for (const _ of numbers(30)) tell(old.entities.at(Lists, "a")).add({ item });
    tell(old.entities.at(Lists, "b")).add({ item: "kept", ms: 5_500 });
    await fleet.start("new", HANDOVER);
    fleet.sim.setDelay([100, 100]);
    await fleet.sim.run(old.entities.close());
    const moved = fleet.running.map(({ key, items }) => ({ key, count: items.length }));
    assertEquals(moved, [{ key: "b", count: 1 }, { key: "a", count: 100 }]);
  },
  1,
);
