import { assertEquals, assertMatch, assertRejects } from "@std/assert";
import { ActorFailedError, AskTimeoutError, MailboxClosedError, pool, SupervisorStrategy } from "../../mod.ts";
import { runtimeOf } from "../../src/system.ts";
import { act, boom, hang, Stage } from "../support/scripted.ts";

const { restart, resume } = SupervisorStrategy;
const who = act(({ id }) => id);

Deno.test("a negative delay is due immediately for a timer, a sleep and a backoff", async () => {
  await using stage = new Stage();
  const addr = await stage.spawn("a", {}, { strategy: restart(1, 1_000, { backoff: () => -5 }) });
  const done: string[] = [];
  addr.trySend(act(boom));
  addr.trySend(act((ctx) => ctx.runLater(-5, act(() => done.push("timer")))));
  addr.trySend(act((ctx) => ctx.sleep(-5).then(() => done.push("sleep"))));
  await stage.clock.advance(0);
  assertEquals(done.toSorted(), ["sleep", "timer"]);
});

Deno.test("with resume, a handlerTimeout aborts only the late handler, and the actor goes on", async () => {
  await using stage = new Stage();
  const signals: AbortSignal[] = [];
  const keep = act(({ signal }) => signals.push(signal));
  const options = { strategy: resume, handlerTimeout: 100, stopTimeout: 200 };
  const addr = await stage.spawn("a", { started: ({ signal }) => signals.push(signal) }, options);
  await addr.send(keep);
  const late = act((ctx) => (signals.push(ctx.signal), ctx.sleep(1_000)));
  const asked = assertRejects(() => addr.send(late), ActorFailedError);
  await stage.clock.advance(1_000);
  await asked;
  await addr.send(keep);
  assertEquals(signals.map(({ aborted }) => aborted), [false, false, true, false]);
  // The time that the late handler had for its end is no limit for later ones.
  const next = addr.send(act((ctx) => ctx.sleep(50).then(() => "done")));
  await stage.clock.advance(50);
  assertEquals([await next, stage.unobserved], ["done", []]);
  await stage.system.stop(addr);
  assertEquals(signals.map(({ aborted }) => aborted), [true, true, true, true]);
});

Deno.test("with resume and a handlerTimeout, a later turn can remove an abort listener, or add it again", async () => {
  await using stage = new Stage();
  const heard: string[] = [];
  const [kept, removed] = [() => heard.push("kept"), () => heard.push("removed")];
  const addr = await stage.spawn("a", {}, { strategy: resume, handlerTimeout: 100 });
  for (const listener of [kept, removed, kept]) {
    await addr.send(act(({ signal }) => signal.addEventListener("abort", listener)));
  }
  await addr.send(act(({ signal }) => signal.removeEventListener("abort", removed)));
  await stage.system.stop(addr);
  assertEquals(heard, ["kept"]);
});

Deno.test("with resume, a late handler that never settles ends the actor, so that no two handlers overlap", async () => {
  await using stage = new Stage();
  const addr = await stage.spawn("a", {}, { strategy: resume, handlerTimeout: 100 });
  addr.trySend(act(hang));
  await stage.clock.advance(5_100);
  assertEquals((await addr.closed).reason, "failed");
});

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

Deno.test("an ask timeout error names an ask cycle, a restart or an unfinished started() as its cause", async () => {
  await using stage = new Stage();
  const [user, room] = [await stage.spawn("user"), await stage.spawn("room")];
  const restarting = await stage.spawn("r", {}, { strategy: restart(1, 60_000, { backoff: 10_000 }) });
  const starting = await stage.spawn("s", { started: (ctx) => ctx.sleep(10_000) });
  restarting.trySend(act(boom));
  const join = act(() => room.send(act(() => user.send(who))));
  const asks = [user.send(join), restarting.send(who), starting.send(who)];
  const errors = Promise.all(asks.map((asked) => assertRejects(() => asked, AskTimeoutError)));
  await stage.clock.advance(5_000);
  const [cycle, restarts, starts] = await errors;
  assertMatch(cycle!.message, /in a cycle: (\/user -> \/room -> \/user|\/room -> \/user -> \/room)\./);
  assertMatch(restarts!.message, /The actor is restarting$/);
  assertMatch(starts!.message, /Its started hook has not finished$/);
});

Deno.test("MailboxClosedError says that a failure ended the actor, for queued and later asks", async () => {
  await using stage = new Stage();
  const addr = await stage.spawn("a", {}, { strategy: restart(0, 1_000) });
  addr.trySend(act(boom));
  for (const _ of ["queued", "later"]) {
    await assertRejects(() => addr.send(who), MailboxClosedError, "after a failure (restart-limit)");
  }
});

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
