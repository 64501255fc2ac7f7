import { AsyncLocalStorage } from "node:async_hooks";
import { assert, assertEquals, assertMatch, assertRejects, assertThrows } from "@std/assert";
import {
  ActorFailedError,
  type Addr,
  around,
  AskTimeoutError,
  type Call,
  LateReply,
  Rejection,
  SupervisorStrategy,
  withMeta,
} from "../../../mod.ts";
import { TestProbe } from "../../../src/testing/probe.ts";
import { act, boom, type Do, hang, Stage } from "../../support/scripted.ts";
import { as, tenant } from "../../support/tenants.ts";

type Hook = Parameters<typeof around>[1];

function spawnWith(stage: Stage, ...hooks: Hook[]): Promise<Addr<Do>> {
  for (const hook of hooks) around(stage.system, hook);
  return stage.spawn("a", {}, { strategy: SupervisorStrategy.resume });
}

function delay({ clock }: Stage, ms: number): Promise<void> {
  return new Promise((resolve) => clock.schedule(ms, resolve));
}

/** A hook that notes when and how each `run()` settles. */
function noteEnds({ clock }: Stage, ends: string[]): Hook {
  const from = clock.now();
  return async (_, run) => {
    const end = await run().catch((error) => error.name);
    ends.push(`${end} at ${clock.now() - from}`);
  };
}

function reported({ unobserved }: Stage): string[] {
  return unobserved.map(({ error }) => String(error));
}

Deno.test("hooks nest in the order in which they were added, and the handler runs in their scopes", async () => {
  await using stage = new Stage();
  const scope = new AsyncLocalStorage<string>();
  const calls: Call[] = [];
  const addr = await spawnWith(
    stage,
    (_, run) => withMeta({ requestId: "7" }, run),
    (call, run) => (calls.push(call), scope.run("inner", run)),
  );
  const message = act((ctx) => ctx.concurrently(() => `${scope.getStore()} ${tenant()}`));
  assertEquals(await as("acme", () => addr.send(message)), "inner acme");
  const meta = { tenant: "acme", requestId: "7" };
  assertEquals(calls, [{ target: "/a", kind: undefined, key: undefined, message, meta, isOwn: false }]);
});

Deno.test("only the messages of timers and pipes are an actor's own, and a test probe passes no hook", async () => {
  await using stage = new Stage();
  const own: boolean[] = [];
  const addr = await spawnWith(stage, ({ isOwn }, run) => (own.push(isOwn), run()));
  const nothing = act(() => {});
  await addr.send(act((ctx) => {
    ctx.address.trySend(nothing);
    ctx.pipeToSelf(ctx.sleep(1), () => nothing);
    ctx.runLater(2, nothing);
  }));
  new TestProbe<Do>(stage.system).addr.trySend(nothing);
  await stage.clock.advance(2);
  assertEquals(own, [false, false, true, true]);
});

Deno.test("a hook that waits before run() keeps the order, and its refusal counts as the handler's error", async () => {
  await using stage = new Stage();
  const addr = await spawnWith(stage, async ({ meta }, run) => {
    await delay(stage, meta.tenant === "ada" ? 30 : 1);
    if (meta.tenant === "eve") throw new Rejection("Forbidden");
    return meta.tenant === "bug" ? boom() : run();
  });
  const count = act((_, self) => ++self.count);
  const replies = ["ada", "eve", "bug", "bob"].map((name) =>
    as(name, () => addr.send(count)).catch(({ name }) => name)
  );
  await stage.clock.advance(40);
  assertEquals(await Promise.all(replies), [1, "Rejection", "ActorFailedError", 2]);
});

Deno.test("a hook's error after run() replaces the answer of each kind of handler", async () => {
  const settled = (settle: (reply: LateReply<unknown>) => void) => {
    const reply = new LateReply<unknown>();
    settle(reply);
    return reply;
  };
  const handlers: Do["run"][] = [
    () => "secret",
    () => Promise.resolve("secret"),
    () => Promise.reject(new Rejection("secret")),
    (ctx) => ctx.address.doSend(act(() => {})),
    () => settled((reply) => reply.resolve("secret")),
    (ctx) => settled((reply) => ctx.sleep(1).then(() => reply.resolve("secret"))),
    (ctx) => settled((reply) => ctx.sleep(1).then(() => reply.reject(new Rejection("secret")))),
    (ctx) => ctx.concurrently(() => "secret"),
    (ctx) => ctx.concurrently(() => Promise.reject(new Rejection("secret"))),
  ];
  const refuse = (): never => {
    throw new Rejection("Forbidden");
  };
  const hooks: Hook[] = [(_, run) => run().then(refuse, refuse), (_, run) => (run(), refuse())];
  for (const hook of hooks) {
    await using stage = new Stage();
    const addr = await spawnWith(stage, (_, run) => run(), hook);
    const replies = handlers.map((handler) => addr.send(act(handler)).catch(({ message }) => message));
    await stage.clock.advance(10);
    assertEquals(await Promise.all(replies), handlers.map(() => "Forbidden"));
    assertEquals(reported(stage), []);
  }
});

Deno.test("a handler's bug that a hook hides from the caller is reported", async () => {
  await using stage = new Stage();
  const addr = await spawnWith(stage, (_, run) => run().catch(() => Promise.reject(new Rejection("Internal"))));
  await assertRejects(() => addr.send(act(boom)), Rejection, "Internal");
  assertEquals(reported(stage), ["Error: boom"]);
});

Deno.test("the reply waits for the hook, but neither the next message nor a timeout does", async () => {
  await using stage = new Stage();
  const addr = await spawnWith(stage, (_, run) => run().finally(() => delay(stage, 1_000)));
  const count = act((_, self) => ++self.count);
  const replies: unknown[] = [];
  for (const timeout of [5_000, 5_000, 500]) {
    addr.send(count, { timeout }).catch((error) => error).then((reply) => replies.push(reply));
  }
  await stage.clock.advance(999);
  const [error, ...others] = replies.splice(0);
  assert(error instanceof AskTimeoutError && others.length === 0);
  assertMatch(error.message, /waits for a hook of around/);
  await stage.clock.advance(1);
  assertEquals(replies, [1, 2]);
});

Deno.test("a held answer outlives its actor, and a shutdown waits for the hooks of asks and tells", async () => {
  await using stage = new Stage();
  around(stage.system, (_, run) => run().finally(() => delay(stage, 1_000).then(() => stage.log.push("hook"))));
  const [a, b] = [await stage.spawn("a"), await stage.spawn("b")];
  const failed = assertRejects(() => a.send(act(boom)), ActorFailedError);
  b.trySend(act(() => {}));
  await stage.clock.settle();
  stage.system.shutdown({ drain: true });
  await stage.clock.advance(1_000);
  await failed;
  assertEquals(stage.log, ["+a", "+b", "-a", "hook", "hook", "-b"]);
  assertEquals(reported(stage), []);
});

Deno.test("a stop that outlasts no more than a hook reports no lost work", async () => {
  await using stage = new Stage();
  const addr = await spawnWith(stage, (_, run) => run().then(() => delay(stage, 5_000)));
  const asked = addr.send(act(() => 1), { timeout: Infinity });
  await stage.clock.settle();
  stage.system.stop(addr, { drain: true, timeout: 1_000 });
  await stage.clock.advance(5_000);
  assertEquals({ reply: await asked, reported: reported(stage) }, { reply: 1, reported: [] });
});

Deno.test("run() lasts as long as the handler's code, and ends with the ask only for a plain LateReply", async () => {
  const cases: [string, Do["run"], string][] = [
    ["ask", (ctx) => ctx.sleep(100).then(() => "done"), "done at 100"],
    ["ask", (ctx) => ctx.concurrently(() => ctx.sleep(100).then(() => "done")), "done at 100"],
    ["ask", (ctx) => (ctx.concurrently(() => ctx.sleep(100)), "begun"), "begun at 0"],
    ["ask", () => new LateReply(), "AskTimeoutError at 50"],
    ["ask", (ctx) => ctx.sleep(100).then(() => new LateReply()), "Error at 100"],
    ["tell", () => new LateReply(), "undefined at 0"],
    ["tell", (ctx) => ctx.concurrently(() => ctx.sleep(100).then(() => "done")), "done at 100"],
    ["tell", (ctx) => [100, 70].forEach((ms) => ctx.concurrently(() => ctx.sleep(ms))), "undefined at 100"],
    ["tell", (ctx) => void ctx.concurrently(() => ctx.sleep(100).then(boom)), "Error at 100"],
  ];
  for (const [sort, handler, expected] of cases) {
    await using stage = new Stage();
    const ends: string[] = [];
    const addr = await spawnWith(stage, noteEnds(stage, ends));
    if (sort === "ask") addr.send(act(handler), { timeout: 50 }).catch(String);
    else addr.trySend(act(handler));
    await stage.clock.advance(200);
    assertEquals(ends, [expected], `${sort} ${handler}`);
  }
});

Deno.test("run() rejects when a stop abandons the handler or cuts its work off", async () => {
  const cases: [Do["run"], string][] = [
    [hang, "Error at 5000"],
    [(ctx) => ctx.concurrently(hang), "ContextClosedError at 0"],
  ];
  for (const [handler, expected] of cases) {
    await using stage = new Stage();
    const ends: string[] = [];
    const addr = await spawnWith(stage, noteEnds(stage, ends));
    addr.trySend(act(handler));
    await stage.clock.settle();
    stage.system.stop(addr);
    await stage.clock.advance(5_000);
    assertEquals(ends, [expected]);
  }
});

Deno.test("a hook that calls run() after its turn was abandoned does not run the handler", async () => {
  await using stage = new Stage();
  const ends: string[] = [];
  const addr = await spawnWith(stage, noteEnds(stage, ends), (_, run) => delay(stage, 9_000).then(run));
  addr.trySend(act(() => ends.push("handled")));
  await stage.clock.settle();
  stage.system.stop(addr);
  await stage.clock.advance(9_000);
  assertEquals(ends, ["Error at 5000"]);
});

Deno.test("a hook that forgets run() or returns another reply fails the call", async () => {
  const cases: [Hook, RegExp][] = [
    [() => {}, /without calling run/],
    [() => Promise.resolve(1), /without calling run/],
    [(_, run) => (run(), 2), /cannot replace the reply/],
    [(_, run) => run().then(() => 2), /cannot replace the reply/],
  ];
  for (const [hook, text] of cases) {
    await using stage = new Stage();
    const addr = await spawnWith(stage, hook);
    assertMatch(String((await assertRejects(() => addr.send(act(() => 1)), ActorFailedError)).cause), text);
  }
});

Deno.test("a second or late run() runs no handler and is reported, as is a hook's error after a tell", async () => {
  const cases: [Hook, number, RegExp][] = [
    [(_, run) => run().then(run), 1, /called run\(\) twice/],
    [(_, run) => void Promise.resolve().then(run).catch(String), 0, /called run\(\) after it had returned/],
    [(_, run) => run().then(boom), 1, /boom/],
  ];
  for (const [hook, expected, text] of cases) {
    await using stage = new Stage();
    let runs = 0;
    (await spawnWith(stage, hook)).trySend(act(() => void runs++));
    await stage.clock.advance(60_000);
    assertEquals(runs, expected);
    assertMatch(reported(stage).join(), text);
  }
});

Deno.test("around() throws for a hook that is no function, and once the system has actors", async () => {
  await using stage = new Stage();
  assertThrows(() => around(stage.system, {} as Hook), TypeError, "must be a function");
  await stage.spawn("a");
  assertThrows(() => around(stage.system, (_, run) => run()), TypeError, "call it first");
});

Deno.test("a reply stream that a hook's error replaces is cancelled", async () => {
  await using stage = new Stage();
  const addr = await spawnWith(stage, (_, run) => run().then(() => Promise.reject(new Rejection("Forbidden"))));
  const stream = new ReadableStream({ cancel: () => void stage.log.push("cancelled") });
  await assertRejects(() => addr.send(act(() => stream)), Rejection);
  assertEquals(stage.log, ["+a", "cancelled"]);
});

Deno.test("the run() of a tell does not wait for work that another call's work starts meanwhile", async () => {
  await using stage = new Stage();
  const ends: string[] = [];
  const addr = await spawnWith(stage, noteEnds(stage, ends));
  addr.trySend(
    act((ctx) => ctx.concurrently(() => ctx.sleep(10).then(() => void ctx.concurrently(() => ctx.sleep(500))))),
  );
  addr.trySend(act((ctx) => ctx.sleep(50).then(() => "second")));
  await stage.clock.advance(1_000);
  assertEquals(ends, ["undefined at 10", "second at 50"]);
});
