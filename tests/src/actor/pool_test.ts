import { assert, assertEquals, assertRejects, assertThrows } from "@std/assert";
import {
  type ActorRef,
  ActorSystem,
  ask,
  type ContextOf,
  MailboxClosedError,
  MailboxFullError,
  MessageRefusedError,
  type MessagesOf,
  MethodActor,
  pool,
  Rejection,
  SupervisorStrategy,
} from "../../../mod.ts";
import { hash, rendezvous, RendezvousTable } from "../../../src/base/data/rendezvous.ts";
import { ManualClock } from "../../../src/testing/manual_clock.ts";
import { runtimeOf } from "../../../src/actor/system.ts";
import { Desk, type DeskMessage, Gates, type Note } from "../../support/desk.ts";
import { act, boom, Stage } from "../../support/scripted.ts";

/** Three desks, and what each has noted. */
function office() {
  const clock = new ManualClock();
  const system = new ActorSystem({ clock });
  const gates = new Gates();
  const notes: number[][] = [[], [], []];
  const desks = notes.map((own) => system.spawn(() => new Desk(own, gates), { capacity: 2 }));
  return { clock, system, gates, notes, desks, [Symbol.asyncDispose]: () => system.shutdown() };
}

const note = (n: number): Note => ({ type: "note", n });

Deno.test("pool() routes round-robin for every send method, and returns replies and errors", async () => {
  await using o = office();
  const all = pool(o.desks);
  await all.send(note(0));
  await all.doSend(note(1));
  all.trySend(note(2));
  await ReadableStream.from([3, 4, 5].map(note)).pipeTo(all.writable());
  await o.clock.settle();
  assertEquals(o.notes, [[0, 3], [1, 4], [2, 5]]);
  const reply: string = await all.send({ type: "echo", text: "hi" });
  assertEquals(reply, "hi");
  await assertRejects(() => all.send({ type: "fail", how: "reject" }), Rejection);
  // @ts-expect-error The workers do not take it.
  all.trySend({ type: "other" });
});

Deno.test("a least-busy pool skips a busy worker and rotates among idle ones", async () => {
  await using o = office();
  o.desks[1]!.trySend({ type: "wait", gate: "slow" });
  await o.clock.settle();
  const all = pool(o.desks, { routing: "least-busy" });
  for (let n = 0; n < 4; n++) {
    all.trySend(note(n));
    await o.clock.settle();
  }
  o.gates.open("slow");
  assertEquals(o.notes, [[0, 2], [], [1, 3]]);
});

Deno.test("a pool blocks senders while all its workers' mailboxes are full", async () => {
  await using o = office();
  const all = pool(o.desks, { routing: "least-busy" });
  for (let n = 0; n < 9; n++) await all.doSend({ type: "wait", gate: "slow" });
  assertEquals(all.trySend(note(0)), "full");
  const [patient, hasty] = [all.doSend(note(1)), all.doSend(note(2), { timeout: 10 })];
  await o.clock.advance(10);
  o.gates.open("slow");
  assertEquals([await patient, await hasty], ["sent", "timeout"]);
});

Deno.test("a keyed pool keeps each key on one worker, and moves only the keys of an ended worker", async () => {
  await using o = office();
  const all = pool<Note>(o.desks, { routing: { key: ({ n }) => `${n}` } });
  const round = async () => {
    for (let n = 0; n < 60; n++) await all.send(note(n));
    return o.notes.map((own) => own.splice(0));
  };
  const first = await round();
  assert(first.every(({ length }) => length >= 10));
  assertEquals(await round(), first);
  await o.system.stop(o.desks[0]!);
  const kept = (await round()).map((own) => own.filter((n) => !first[0]!.includes(n)));
  assertEquals(kept, [[], first[1], first[2]]);
});

class Visits extends MethodActor {
  visit(_: { user: string }, ctx: ContextOf<Visits>): string {
    return ctx.id;
  }
}
type VisitsRef = ActorRef<MessagesOf<Visits>>;
const byUser = (workers: VisitsRef[]): VisitsRef => pool(workers, { routing: { key: ({ user }) => user } });
const ownersIn = (workers: VisitsRef[]) =>
  Promise.all(Array.from({ length: 200 }, (_, n) => ask(byUser(workers)).visit({ user: `user-${n}` })));

Deno.test("a new keyed pool moves only the keys of a removed worker, and a namesake takes exactly those", async () => {
  await using system = new ActorSystem();
  const first = system.spawn(() => new Visits(), { name: "first" });
  const others = [1, 2, 3].map(() => system.spawn(() => new Visits()));
  const before = await ownersIn([first, ...others]);
  await system.stop(first);
  const after = await ownersIn(others.toReversed());
  assertEquals(new Set(before.filter((id, n) => id !== after[n])), new Set(["/first"]));
  assertEquals(await ownersIn([...others, system.spawn(() => new Visits(), { name: "first" })]), before);
});

/** The position in `workers` of each user's worker. */
async function placesIn(workers: VisitsRef[]): Promise<number[]> {
  return (await ownersIn(workers)).map((id) => workers.findIndex((worker) => worker.id === id));
}

class Host extends MethodActor {
  spawn({ name }: { name: string }, ctx: ContextOf<Host>): VisitsRef {
    return ctx.spawnChild(() => new Visits(), { name });
  }
}

const spawners: Record<string, (system: ActorSystem) => VisitsRef | Promise<VisitsRef>> = {
  "unnamed workers": (system) => system.spawn(() => new Visits()),
  "namesakes with unnamed parents": (system) => ask(system.spawn(() => new Host())).spawn({ name: "worker" }),
};

for (const [workers, spawn] of Object.entries(spawners)) {
  const spawnFour = (system: ActorSystem) => Promise.all([1, 2, 3, 4].map(() => spawn(system)));

  Deno.test(`a keyed pool gives ${workers} the same keys when they are spawned again`, async () => {
    await using system = new ActorSystem();
    assertEquals(await placesIn(await spawnFour(system)), await placesIn(await spawnFour(system)));
  });

  Deno.test(`among ${workers}, only a removed worker's keys move, and its replacement takes them`, async () => {
    await using system = new ActorSystem();
    const [first, removed, ...others] = await spawnFour(system);
    const before = await ownersIn([first!, removed!, ...others]);
    const without = await ownersIn([...others, first!]);
    assertEquals(new Set(before.filter((id, n) => id !== without[n])), new Set([removed!.id]));
    const replacement = await spawn(system);
    const expected = before.map((id) => id === removed!.id ? replacement.id : id);
    assertEquals(await ownersIn([replacement, ...others, first!]), expected);
  });
}

Deno.test("a keyed pool gives pools of unnamed workers the same keys when they are spawned again", async () => {
  await using system = new ActorSystem();
  async function places(): Promise<number[]> {
    const workers = [1, 2, 3, 4].map(() => system.spawn(() => new Visits()));
    const owners = await ownersIn(workers.map((worker) => pool([worker])));
    return owners.map((id) => workers.findIndex((worker) => worker.id === id));
  }
  assertEquals(await places(), await places());
});

Deno.test("a keyed pool moves only a removed group's keys, although its nested pools are created again", async () => {
  await using system = new ActorSystem();
  const workers = [1, 2, 3, 4].map(() => system.spawn(() => new Visits()));
  const before = await ownersIn(workers.map((worker) => pool([worker])));
  const after = await ownersIn(workers.slice(1).map((worker) => pool([worker])));
  assertEquals(new Set(before.filter((id, n) => id !== after[n])), new Set([workers[0]!.id]));
});

Deno.test("a worker that returns to a keyed pool beside its stand-in moves no key between the others", async () => {
  await using system = new ActorSystem();
  const [first, absent, third, standIn] = [1, 2, 3, 4].map(() => system.spawn(() => new Visits()));
  await ownersIn([first!, absent!, third!]);
  const before = await ownersIn([first!, third!, standIn!]);
  const all = [first!, absent!, third!, standIn!];
  const after = await ownersIn(all);
  assertEquals(new Set(after.filter((id, n) => id !== before[n])), new Set([absent!.id]));
  assertEquals(await ownersIn(all.toReversed()), after);
});

Deno.test("nested keyed pools use all workers, and so does a keyed pool of addresses with one id", async () => {
  await using system = new ActorSystem();
  const spawnFour = () => [1, 2, 3, 4].map(() => system.spawn(() => new Visits()));
  const nested = await ownersIn([1, 2, 3, 4].map(() => byUser(spawnFour())));
  const alike = await ownersIn(spawnFour().map((worker) => Object.assign(pool([worker]), { id: "same" })));
  assertEquals({ nested: new Set(nested).size, alike: new Set(alike).size }, { nested: 16, alike: 4 });
});

Deno.test("a keyed pool refuses a message without a key, and dead-letters such a tell", async () => {
  await using o = office();
  await o.clock.settle();
  const events = o.system.events.getReader();
  const all = pool<Note>(o.desks, { routing: { key: ({ padding }) => padding! } });
  await assertRejects(() => all.send(note(1)), MessageRefusedError, "did not return a key");
  assertEquals([all.trySend(null as never), await all.doSend(note(1))], ["refused", "refused"]);
  assertEquals((await events.read()).value?.kind, "dead-letter");
});

Deno.test("a pool whose workers have all ended is closed", async () => {
  await using o = office();
  const all = pool(o.desks);
  await o.system.shutdown();
  assertEquals(await all.doSend(note(1)), "closed");
  await assertRejects(() => all.send(note(1)), MailboxClosedError);
  await assertRejects(() => all.writable().getWriter().write(note(1)), MailboxClosedError);
});

Deno.test("pool() throws for missing addresses or an unknown routing", async () => {
  await using o = office();
  for (const workers of [[], [null], "desk"]) {
    assertThrows(() => pool<DeskMessage>(workers as never), TypeError, "at least one address");
  }
  for (const routing of ["random", null, {}]) {
    assertThrows(() => pool(o.desks, { routing } as never), TypeError, "routing");
  }
});

Deno.test("a new local pool for each message uses all workers in turn", async () => {
  for (const routing of ["round-robin", "least-busy"] as const) {
    await using o = office();
    for (let n = 0; n < 6; n++) await pool(o.desks, { routing }).send(note(n));
    assertEquals(o.notes, [[0, 3], [1, 4], [2, 5]]);
  }
});

Deno.test("rendezvous() maps a key to the name with the highest hash of both, as released nodes do", () => {
  const names = Array.from({ length: 256 }, (_, n) => `${n}`);
  const table = new RendezvousTable(names, String);
  for (const key of ["", "\0", "Zoë 🎬", ...names.map((name) => `user-${name}`)]) {
    const scores = names.map((name) => hash(`${name}\0${key}`));
    const best = names[scores.indexOf(Math.max(...scores))];
    assertEquals({ once: rendezvous(key, names, String), ofTable: table.choose(key) }, { once: best, ofTable: best });
  }
});

Deno.test("a pool skips a stopping worker even when called from that worker's abort listener", async () => {
  await using stage = new Stage();
  const workers = [await stage.spawn("a"), await stage.spawn("b")];
  const all = pool(workers, { routing: { key: () => "job" } });
  const results: string[] = [];
  await all.send(
    act(({ signal }) => signal.onabort = () => results.push(all.trySend(act(String)), all.trySend(act(String)))),
  );
  await all.send(act((ctx) => ctx.stop()));
  assertEquals(results, ["sent", "sent"]);
});

Deno.test("a keyed pool refuses a message whose key is a number", async () => {
  await using o = office();
  // Numbers would all have the same hash, so one worker would get every message.
  const all = pool<Note>(o.desks, { routing: { key: ({ n }) => n as never } });
  await assertRejects(() => all.send(note(1)), MessageRefusedError, "did not return a key");
});

Deno.test("a write to a keyed pool rejects if the message has no key", async () => {
  await using stage = new Stage();
  const all = pool([await stage.spawn("a")], { routing: { key: boom } });
  await assertRejects(() => all.writable().getWriter().write(act(() => {})), MessageRefusedError);
});

Deno.test("a write to a pool rejects if the worker's mailbox is full and no sender may wait", async () => {
  await using stage = new Stage();
  const writer = pool([await stage.spawn("a", {}, { capacity: 1, maxWaiting: 0 })]).writable().getWriter();
  const slow = act((ctx) => ctx.sleep(1_000));
  await writer.write(slow);
  await stage.clock.settle();
  await writer.write(slow);
  await assertRejects(() => writer.write(slow), MailboxFullError);
});

const { restart } = SupervisorStrategy;
const who = act(({ id }) => id);

for (const routing of ["round-robin", "least-busy"] as const) {
  Deno.test(`a ${routing} pool skips a worker that waits for its restart, unless all do`, async () => {
    await using stage = new Stage();
    const options = { strategy: restart(5, 60_000, { backoff: 1_000 }) };
    const [a, b] = [await stage.spawn("a", {}, options), await stage.spawn("b", {}, options)];
    const workers = pool([a, b], { routing });
    await assertRejects(() => a.send(act(boom)));
    assertEquals(await Promise.all([1, 2, 3].map(() => workers.send(who))), ["/b", "/b", "/b"]);
    await assertRejects(() => b.send(act(boom)));
    const waiting = Promise.all([1, 2].map(() => workers.send(who)));
    await stage.clock.advance(1_000);
    assertEquals((await waiting).toSorted(), ["/a", "/b"]);
  });
}

Deno.test("a pool skips a failed worker whose restart is delayed by a scheduler yield", async () => {
  await using stage = new Stage();
  const options = { strategy: restart(5, 60_000, { backoff: 1_000 }) };
  const [a, b] = [await stage.spawn("a", {}, options), await stage.spawn("b", {}, options)];
  const { scheduler } = runtimeOf(stage.system);
  await assertRejects(() =>
    a.send(act(() => {
      while (scheduler.spend());
      boom();
    }))
  );
  const asked = pool([a, b]).send(who);
  await stage.clock.advance(1_000);
  assertEquals(await asked, "/b");
});
