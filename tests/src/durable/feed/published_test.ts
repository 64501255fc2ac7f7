import { assert, assertEquals, assertGreater, assertMatch, assertRejects, assertThrows } from "@std/assert";
import { ask, MessageRefusedError, Rejection } from "../../../../mod.ts";
import { feedsOf } from "../../../../src/durable/feed/feed_subscriptions.ts";
import { type Entities, workflow } from "../../../../src/durable/mod.ts";
import { SeededRandom } from "../../../../src/testing/spi.ts";
import { AuditedStore } from "../../../support/audited.ts";
import { Nodes } from "../../sharding/nodes.ts";
import { Boards, hostBoards, read, show } from "./boards.ts";

/** One node has the boards. The other one has subscribed to the board `a`, and has `seen` the first reset. */
function test(
  name: string,
  body: (_: { nodes: Nodes; owner: Entities; front: Entities; seen: unknown[] }) => Promise<void>,
) {
  Deno.test(name, async () => {
    await using nodes = new Nodes(new AuditedStore({ shards: 1 }));
    const [owner, front] = [await nodes.start("owner", hostBoards), await nodes.start("front", () => {})];
    const seen = read(front.subscribe(Boards, "a"));
    await nodes.clock.advance(1_000);
    assertEquals(seen.splice(0), ["reset"]);
    await body({ nodes, owner, front, seen });
  });
}

test("subscribers on every node get the values in order, and nothing is stored", async ({ nodes, owner, front, seen }) => {
  await nodes.run(show(front, "early"));
  await nodes.clock.advance(100);
  const later = [owner, front].map((entities) => read(entities.subscribe(Boards, "a")));
  await nodes.clock.advance(100);
  await nodes.run(show(front, new Date(1), undefined));
  assertEquals(await nodes.run(Array.fromAsync(owner.keys(Boards))), []);
  const board = ask(owner.at(Boards, "a"));
  await nodes.run(Promise.all([board.count(), show(owner, "unstored"), board.count(), board.later()]));
  await nodes.clock.advance(30_000);
  const values = [new Date(1), undefined, 1, "unstored", 2, "async", "timer"];
  assertEquals([seen, ...later], [["early", ...values], ["reset", ...values], ["reset", ...values]]);
});

test("a duplicate, rejected or failed turn publishes nothing, and neither does a live query", async ({ nodes, owner, seen }) => {
  for (const _ of [1, 2]) await nodes.run(ask(owner.at(Boards, "a", { idempotencyKey: "k" })).count());
  await assertRejects(() => nodes.run(show(owner, "reject")), Rejection);
  await assertRejects(() => nodes.run(show(owner, "fail")));
  const { cause } = await assertRejects(() => nodes.run(show(owner, "first", "function")), Error);
  assertMatch(`${cause}`, /what is published: value is a function/);
  const question = { type: "show", values: ["live"] };
  await assertRejects(() => nodes.run(feedsOf(owner).query(Boards, "a", question)), MessageRefusedError);
  await nodes.run(ask(owner.at(Boards, "a")).count());
  await nodes.clock.advance(100);
  assertEquals(seen, [1, 2]);
});

test("a subscriber gets a reset for a lost push, even the last one, but not for a delayed one", async ({ nodes, owner, seen }) => {
  for (const fate of ["full", "lost", "sent"] as const) {
    nodes.network.pushFate = () => fate;
    await nodes.run(show(owner, fate));
    await nodes.clock.advance(6_000);
    nodes.network.pushFate = () => "sent";
    await nodes.clock.advance(6_000);
  }
  assertEquals(seen, ["full", "reset", "sent"]);
});

test("a subscription's lease renewal detects a lost value, and keeps the lease if none was lost", async ({ nodes, owner, seen }) => {
  nodes.network.pushFate = () => "lost";
  await nodes.run(show(owner, "lost"));
  nodes.network.pushFate = () => "sent";
  await nodes.clock.advance(6_000);
  assertEquals(seen, ["reset"]);
  const operations = new Set<string>();
  nodes.network.intercept = (request) => void (request.type === "operate" && operations.add(request.operation.name));
  await nodes.clock.advance(11_000);
  assertEquals([...operations], ["feed.renew"]);
});

test("a subscriber gets a reset for every gap caused by lost pushes, shutdowns and kills", async ({ nodes, owner, front, seen }) => {
  const random = new SeededRandom(1);
  nodes.network.pushFate = () => random.next() < 0.8 ? "sent" : random.next() < 0.5 ? "lost" : "full";
  for (let count = 1; count <= 90; count++) {
    if (count % 30 === 0) await nodes.start(`from ${count}`, hostBoards);
    if (count === 30) await nodes.run(owner.close());
    if (count === 60) (nodes.stop("from 30"), nodes.network.kill("from 30"));
    await nodes.run(ask(front.at(Boards, "a")).count());
    await nodes.clock.advance(random.next() * 500);
  }
  for (const [at, item] of seen.entries()) {
    const before = seen[at - 1] ?? 0;
    assert(item === "reset" || before === "reset" || item === Number(before) + 1, seen.join());
  }
  assertGreater(seen.filter((item) => Number(item) > 60).length, 5);
});

test("a subscriber gets a reset in place of an oversized backlog or burst", async ({ nodes, owner, front, seen }) => {
  const slow = front.subscribe(Boards, "a");
  const large = "x".repeat(200_000);
  for (const value of [...Array(6).fill(large), "last"]) await nodes.run(show(front, value));
  await nodes.clock.advance(100);
  const late = read(slow);
  await nodes.run(show(owner, large, large));
  await nodes.clock.advance(100);
  assertEquals([late, seen.slice(5)], [["reset", "last", "reset"], [large, "last", "reset"]]);
});

test("a subscription ends with its signal or its entities, and refuses wrong arguments", async ({ nodes, front, seen }) => {
  assertThrows(() => front.subscribe(workflow("job"), "a"), TypeError, "only durable actors publish");
  assertThrows(() => front.subscribe(Boards, 1 as never), TypeError, "A key must be");
  assertThrows(() => front.subscribe(Boards, "a", { after: "1" } as never), TypeError, "after");
  const stop = new AbortController();
  const aborted = read(front.subscribe(Boards, "a", { signal: stop.signal }));
  await nodes.clock.advance(100);
  stop.abort("enough");
  await nodes.run(show(front, 1));
  await nodes.clock.advance(100);
  await nodes.run(front.close());
  assertEquals([aborted, seen], [["reset", "enough"], [1, "end"]]);
});
