// A store that goes back in time, and a node that is left behind with the former primary. In virtual time.

import { assert, assertEquals, assertRejects } from "@std/assert";
import { Actor, type Message } from "../../../../mod.ts";
import { DurableActor, type DurableContext, type Entities, entity, workflow } from "../../../../src/durable/mod.ts";
import { LEASE_MS } from "../../../../src/keyed/limits.ts";
import { ManualClock } from "../../../../src/testing/spi.ts";
import { interceptedStore } from "../../../../src/testing/intercepted_store.ts";
import { AuditedStore } from "../../../support/audited.ts";
import { Nodes } from "../../sharding/nodes.ts";
import { ReplicatedStore } from "../../sharding/replicated_store.ts";

type Msg =
  | Message & { type: "pay"; note: string }
  | Message & { type: "note"; note: string }
  | Message & { type: "later"; note: string }
  | Message<string[]> & { type: "read" };
const Payers = entity<Msg>("payer");
const Shops = entity<Msg>("shop");
class Book {
  notes: string[] = [];
  noted({ note }: { note: string }): void {
    this.notes.push(note);
  }
}
class Clerk extends DurableActor<Msg, Book> {
  pay({ note }: { note: string }, ctx: DurableContext<Msg>): void {
    ctx.tell(Shops, "tea", { type: "note", note });
  }
  note({ note }: { note: string }): void {
    this.persist({ type: "noted", note });
  }
  later({ note }: { note: string }, ctx: DurableContext<Msg>): void {
    ctx.runLater(3_000, { type: "note", note });
  }
  read(): string[] {
    return [...this.state.notes];
  }
}
const hosting = (kind: typeof Shops) => (entities: Entities) => entities.host(kind, () => new Clerk(new Book()));

function replicated(): { nodes: Nodes; database: ReplicatedStore } {
  const clock = new ManualClock(1_000);
  const database = new ReplicatedStore(clock, 2);
  return { nodes: new Nodes(database.store, clock), database };
}

Deno.test("after a database failover, tells and timers whose commits were lost are redelivered unprompted", async () => {
  const { nodes, database } = replicated();
  await using _ = nodes;
  const a = await nodes.start("a", hosting(Payers));
  await nodes.run(a.at(Payers, "ada").send({ type: "pay", note: "paid" }));
  await nodes.run(a.at(Payers, "bob").send({ type: "later", note: "rung" }));
  database.fallBehind();
  const b = await nodes.start("b", hosting(Shops));
  await nodes.clock.advance(5_000);
  const seen: unknown[] = [];
  database.failOver();
  await nodes.clock.advance(3_000);
  a.project("payers", Payers, Book, (events) => seen.push(...events.map(({ event }) => event)));
  b.project("shops", Shops, Book, (events) => seen.push(...events.map(({ event }) => event)));
  await nodes.clock.advance(100);
  assertEquals(new Set(seen), new Set(["paid", "rung"].map((note) => ({ type: "noted", note }))));
});

Deno.test("a projection that handles events which a failover has lost still gets all later ones", async () => {
  const { nodes, database } = replicated();
  await using _ = nodes;
  const a = await nodes.start("a", hosting(Shops));
  const note = (note: string) => nodes.run(a.at(Shops, "tea").send({ type: "note", note }));
  const seen: string[] = [];
  const failedOver = Promise.withResolvers<void>();
  a.project("mail", Shops, Book, async (events) => {
    for (const { event } of events) if (event.type === "noted") seen.push(event.note);
    if (seen.includes("lost 2")) await failedOver.promise;
  });
  await note("early");
  await nodes.clock.advance(100);
  database.fallBehind();
  for (const text of ["lost 1", "lost 2"]) await note(text);
  await nodes.clock.advance(100);
  database.failOver();
  failedOver.resolve();
  await nodes.clock.advance(100);
  for (const text of ["new 1", "new 2"]) await note(text);
  await nodes.clock.advance(100);
  assertEquals(seen, ["early", "lost 1", "lost 2", "new 1", "new 2"]);
});

Deno.test("a workflow does not build on a step whose effect on an actor a failover has lost", async () => {
  const { nodes, database } = replicated();
  await using _ = nodes;
  const Orders = workflow<null, void>("order");
  await nodes.start("b", hosting(Shops));
  let tries = 0;
  const a = await nodes.start("a", (entities) =>
    entities.host(Orders, async (_, ctx) => {
      await ctx.step("note", async () => {
        if (++tries === 1) database.fallBehind();
        await entities.at(Shops, "tea").send({ type: "note", note: "ordered" });
        if (tries === 1) database.failOver();
      });
    }));
  await nodes.run(a.at(Orders, "1").start(null));
  await nodes.run(a.at(Orders, "1").result());
  assertEquals(await nodes.run(a.at(Shops, "tea").send({ type: "read" })), ["ordered"]);
});

Deno.test("a node whose lease has run out answers nothing, though its store still confirms its claims", async () => {
  let isDemoted = false;
  const fail = () => Promise.reject(new Error("The standby has gone"));
  const call = <T>(call: () => Promise<T>, method: string) => isDemoted && method === "renewLease" ? fail() : call();
  await using nodes = new Nodes(interceptedStore(new AuditedStore({ shards: 1 }), { call }));
  const a = await nodes.start("a", hosting(Shops));
  const read = () => a.at(Shops, "tea").send({ type: "read" });
  await nodes.run(read());
  isDemoted = true;
  await nodes.clock.advance(LEASE_MS / 2);
  assertEquals(await nodes.run(read()), []);
  await nodes.clock.advance(LEASE_MS / 2);
  await nodes.run(assertRejects(read));
  await nodes.run(assertRejects(() => Array.fromAsync(a.keys(Shops)), Error, "The standby has gone"));
  isDemoted = false;
  assertEquals(await nodes.run(read()), []);
});

Deno.test("an in-memory actor answers after a long pause only once the store confirms its shard", async () => {
  const clock = new ManualClock(1_000);
  await using nodes = new Nodes(new AuditedStore({ shards: 1 }), clock);
  const Rooms = entity<Message<number> & { type: "visit" }>("room");
  class Room extends Actor<Message<number> & { type: "visit" }> {
    #visits = 0;
    visit(): number {
      return ++this.#visits;
    }
  }
  const a = await nodes.start("a", (entities) => entities.hostInMemory(Rooms, () => new Room()));
  const visit = () => a.at(Rooms, "hall").send({ type: "visit" });
  await nodes.run(visit());
  // The time has passed, and no timer has noticed it yet.
  const now = clock.now.bind(clock);
  clock.now = () => now() + LEASE_MS;
  nodes.link("a").isCut = true;
  let visits: number | undefined;
  const visited = visit().then((count) => visits = count);
  await clock.advance(1_500);
  assert(visits === undefined, "another node may have had the actor meanwhile");
  nodes.link("a").isCut = false;
  assert(await nodes.run(visited) === 2, "no other node has had it");
});
