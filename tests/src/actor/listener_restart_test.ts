// A restarted actor listens on its predecessor's port, and no other restart or stop waits for that.

import { assertEquals } from "@std/assert";
import {
  ActorSystem,
  type Addr,
  type Clock,
  type SpawnOptions,
  SupervisorStrategy,
  systemClock,
} from "../../../mod.ts";
import { needs } from "../../support/permissions.ts";
import { act, boom, type Child, type Do, parentOf, type Script, Scripted, Stage } from "../../support/scripted.ts";

needs("net");

const hostname = "127.0.0.1";
const strategy = SupervisorStrategy.restart(3, 10_000);
const restartsOf = (addr: Addr<Do>) => addr.send(act((ctx) => ctx.restarts));
const fail = (addr: Addr<Do>) => addr.send(act(boom)).catch((error) => error);
const pause = () => new Promise((resolve) => setTimeout(resolve, 10));

/** A top-level actor, and the name of the one that fails. */
type Tree = [Script, SpawnOptions<Do>, failing: string];
type ParentOf = (children: Record<string, Child>) => Script;

const TREES: Record<string, (script: Script, parent: ParentOf) => Tree> = {
  "its own failure": (script) => [script, { strategy }, "top"],
  "a back-off": (script) => [script, { strategy: SupervisorStrategy.restart(3, 10_000, { backoff: 1 }) }, "top"],
  "the failure of its grandparent": (script, parent) => [
    parent({ middle: { script: parent({ server: { script } }) } }),
    { strategy },
    "top",
  ],
  "an escalation": (script, parent) => [
    parent({ server: { script, strategy: SupervisorStrategy.escalate } }),
    { strategy },
    "server",
  ],
  "the failure of a sibling": (script, parent) => [
    parent({ server: { script, strategy }, sibling: { strategy } }),
    { children: "one-for-all" },
    "sibling",
  ],
  "the failure of its parent's sibling": (script, parent) => [
    parent({ sibling: { strategy }, middle: { script: parent({ server: { script } }), strategy } }),
    { children: "rest-for-one" },
    "sibling",
  ],
};

/** Spawns a tree around `script`, and returns its actors by name. */
async function plant(system: ActorSystem, tree: string, script: Script): Promise<[Map<string, Addr<Do>>, string]> {
  const addrs = new Map<string, Addr<Do>>();
  const [top, options, failing] = TREES[tree]!(script, (children) => parentOf([], addrs, children));
  addrs.set("top", system.spawn(() => new Scripted(top), options));
  await pause();
  return [addrs, failing];
}

for (const tree of Object.keys(TREES)) {
  Deno.test(`a server listens on its port again after ${tree}`, async () => {
    await using system = new ActorSystem({ onUnobservedFailure: () => {} });
    const listened = Promise.withResolvers<void>();
    let port = 0;
    const [addrs, failing] = await plant(system, tree, {
      started(ctx) {
        try {
          const listener = Deno.listen({ hostname, port });
          if (port !== 0) listened.resolve();
          port = listener.addr.port;
          ctx.addStream(listener, { item: (conn) => new Blob(["Hello"]).stream().pipeTo(conn.writable) });
        } catch (error) {
          listened.reject(error);
        }
      },
    });
    await Promise.all([fail(addrs.get(failing)!), listened.promise]);
    assertEquals(await new Response((await Deno.connect({ hostname, port })).readable).text(), "Hello");
  });
}

const SUBSCRIBING: Script = { started: (ctx) => void ctx.addStream(new ReadableStream(), { item: () => {} }) };

/** Attaches a listener, and then an ordinary stream. */
const LISTENING: Script = {
  started(ctx, self) {
    ctx.addStream(Object.assign(new ReadableStream(), { addr: {} }), { item: () => {} });
    SUBSCRIBING.started!(ctx, self);
  },
};

for (const tree of ["its own failure", "the failure of a sibling"]) {
  Deno.test(`a drain that follows ${tree} at once still handles the queue`, { permissions: "none" }, async () => {
    const system = new ActorSystem();
    const [addrs, failing] = await plant(system, tree, LISTENING);
    const server = addrs.get("server") ?? addrs.get("top")!;
    await fail(addrs.get(failing)!);
    await systemClock.yield();
    const queued = restartsOf(server);
    await system.shutdown({ drain: true });
    assertEquals(await queued, 1);
  });
}

Deno.test("only a restart that has closed a listener waits for the event loop", { permissions: "none" }, async () => {
  let yields = 0;
  // The time stands still, so that no time slice ends.
  const clock: Clock = { ...systemClock, now: () => 0, yield: () => (yields++, systemClock.yield()) };
  const yieldsOf = async (work: () => Promise<unknown>) => {
    await pause();
    yields = 0;
    await work();
    return yields;
  };
  await using system = new ActorSystem({ clock });
  const once: Script = { started: (ctx, self) => (ctx.restarts === 0 ? LISTENING : SUBSCRIBING).started!(ctx, self) };
  const addr = system.spawn(() => new Scripted(once), { strategy });
  const restart = () => fail(addr).then(() => restartsOf(addr));
  const [withListener, without] = [await yieldsOf(restart), await yieldsOf(restart)];
  assertEquals(withListener - without, 2);
  assertEquals(await yieldsOf(restart), without, "a subscriber does not wait in its later restarts either");

  // A port conflict in a handler does not make an actor without streams wait, even after an earlier restart.
  const atFirst: Script = { started: (ctx, self) => ctx.restarts === 0 && LISTENING.started!(ctx, self) };
  const opener = system.spawn(() => new Scripted(atFirst), { strategy });
  await fail(opener);
  const conflict = () => opener.send(act(() => Promise.reject(IN_USE))).catch(() => restartsOf(opener));
  assertEquals([await yieldsOf(conflict), await yieldsOf(conflict)], [without, without]);

  // Neither does a child that has closed its listener before the failure.
  const parent = system.spawn(() => new Scripted(), { strategy });
  const child = await parent.send(act((ctx) => ctx.spawnChild(() => new Scripted(LISTENING)))) as Addr<Do>;
  await restartsOf(child);
  await system.stop(child);
  assertEquals(await yieldsOf(() => fail(parent).then(() => restartsOf(parent))), without);

  const [plain, listening] = [{}, LISTENING].map((script) => system.spawn(() => new Scripted(script)));
  assertEquals(await yieldsOf(() => system.stop(listening!)), await yieldsOf(() => system.stop(plain!)));
});

for (const tree of Object.keys(TREES)) {
  Deno.test(`Deno.serve() gets its port again after ${tree}`, async () => {
    await using system = new ActorSystem({ onUnobservedFailure: () => {} });
    const served = Promise.withResolvers<void>();
    const servers: Deno.HttpServer<Deno.NetAddr>[] = [];
    let starts = 0;
    const [addrs, failing] = await plant(system, tree, {
      started({ signal }) {
        starts++;
        const options = { hostname, port: servers[0]?.addr.port ?? 0, signal, onListen() {} };
        if (servers.push(Deno.serve(options, () => new Response("Hello"))) === 2) served.resolve();
      },
    });
    await Promise.all([fail(addrs.get(failing)!), served.promise]);
    assertEquals(await (await fetch(`http://${hostname}:${servers[0]!.addr.port}`)).text(), "Hello");
    // The reference advises a back-off to actors whose `started` must not see the conflict.
    if (tree === "a back-off") assertEquals(starts, 2);
    await system.shutdown();
    await Promise.all(servers.map(({ finished }) => finished));
  });
}

Deno.test("a back-off lets a server that started() does not await get its port after each restart", async () => {
  await using system = new ActorSystem({ onUnobservedFailure: () => {} });
  const servers: Deno.HttpServer<Deno.NetAddr>[] = [];
  async function serve(signal: AbortSignal) {
    const options = { hostname, port: servers[0]?.addr.port ?? 0, signal, onListen() {} };
    servers.push(Deno.serve(options, () => new Response("Hello")));
    await servers.at(-1)!.finished;
  }
  const script: Script = { started: (ctx, self) => (serve(ctx.signal), SUBSCRIBING.started!(ctx, self)) };
  const addr = system.spawn(() => new Scripted(script), {
    strategy: SupervisorStrategy.restart(3, 10_000, { backoff: 10 }),
  });
  for (let n = 0; n < 3; n++) await fail(addr);
  assertEquals([await restartsOf(addr), servers.length], [3, 4]);
  await system.shutdown();
  await Promise.all(servers.map(({ finished }) => finished));
});

const IN_USE = new Deno.errors.AddrInUse();

/** A script whose nth start throws the nth error, if any. It records `ctx.restarts` of each start. */
function failingStarts(starts: number[], errors: unknown[]): Script {
  return {
    started(ctx) {
      const error = errors[starts.push(ctx.restarts) - 1];
      if (error !== undefined) throw error;
    },
  };
}

const STARTS: Record<string, [errors: unknown[], starts: number[]]> = {
  "is repeated, uncounted, for AddrInUse in each restart": [[undefined, IN_USE, undefined, IN_USE], [0, 1, 1, 2, 2]],
  "is repeated for EADDRINUSE as a cause": [
    [undefined, new Error("", { cause: { code: "EADDRINUSE" } })],
    [0, 1, 1, 2],
  ],
  "is repeated only once while the port stays in use": [[undefined, ...Array(9).fill(IN_USE)], [0, 1, 1, 2, 3]],
  "is not repeated if the port was in use from the first start": [Array(9).fill(IN_USE), [0, 1, 2, 3]],
  "is not repeated for another error": [[undefined, null], [0, 1, 2, 3]],
};

for (const [name, [errors, expected]] of Object.entries(STARTS)) {
  Deno.test(`a failed start ${name}`, { permissions: "none" }, async () => {
    await using stage = new Stage();
    const starts: number[] = [];
    const addr = await stage.spawn("server", failingStarts(starts, errors), { strategy });
    // A port conflict in a handler is an ordinary failure.
    for (let n = 0; n < 2; n++) addr.trySend(act(() => Promise.reject(IN_USE)));
    await stage.clock.settle();
    assertEquals(starts, expected);
  });
}

Deno.test("a group restart repeats a start before it starts the next sibling", { permissions: "none" }, async () => {
  await using stage = new Stage();
  const addrs = new Map<string, Addr<Do>>();
  const { started } = failingStarts([], [undefined, IN_USE]);
  const script: Script = {
    async started(ctx, self) {
      started!(ctx, self);
      await stage.clock.yield();
      stage.log.push("ready");
    },
  };
  const children = { server: { script, strategy }, client: { strategy } };
  await stage.spawn("top", parentOf(stage.log, addrs, children), { children: "rest-for-one" });
  stage.take();
  await fail(addrs.get("server")!);
  await stage.clock.settle();
  assertEquals(stage.take(), ["-server", "-client", "+server", "-server", "+server", "ready", "+client"]);
  assertEquals(stage.unobserved, []);
});

Deno.test(
  "a child whose start was repeated keeps no stop deadline for its handlers",
  { permissions: "none" },
  async () => {
    await using stage = new Stage();
    const addrs = new Map<string, Addr<Do>>();
    const parent = parentOf([], addrs, { server: { script: failingStarts([], [undefined, IN_USE]) } });
    await fail(await stage.spawn("top", parent, { strategy }));
    await stage.clock.advance(60_000);
    const reply = addrs.get("server")!.send(
      act(() => new Promise((done) => stage.clock.schedule(100, () => done("ok")))),
    );
    await stage.clock.advance(100);
    assertEquals(await reply, "ok");
  },
);

Deno.test("a repeated start is not notified of the children of the failed start", { permissions: "none" }, async () => {
  await using stage = new Stage();
  let starts = 0;
  const ended: string[] = [];
  const script: Script = {
    async started(ctx) {
      await ctx.spawnChild(() => new Scripted({ started: (ctx) => ctx.stop() }), { name: `job${++starts}` }).closed;
      if (starts === 2) throw IN_USE;
    },
    terminated: ({ addr }) => ended.push(addr.id),
  };
  await fail(await stage.spawn("top", script, { strategy }));
  await stage.clock.settle();
  assertEquals(ended, ["/top/job1", "/top/job3"]);
});

Deno.test(
  "an actor that is stopped before its start is repeated gets no new instance",
  { permissions: "none" },
  async () => {
    await using stage = new Stage();
    let instances = 0;
    const script: Script = {
      ...failingStarts([], [undefined, IN_USE]),
      stopped: () => void (instances === 2 && stage.system.stop(addr)),
    };
    const addr = stage.system.spawn(() => (instances++, new Scripted(script)), { strategy });
    await fail(addr);
    await addr.closed;
    assertEquals(instances, 2);
  },
);

/** Trees in which `server` opens a port in a handler, and the restart of `failing` cancels the stream of `reader`. */
const LATE_LISTENERS: Record<string, (server: Child, reader: Child, parent: ParentOf) => Tree> = {
  "its child": (server, reader, parent) => [
    { started: (ctx, self) => (parent({ reader }).started!(ctx, self), server.script!.started!(ctx, self)) },
    { strategy },
    "top",
  ],
  "a sibling in its group": (server, reader, parent) => [
    parent({ server, reader }),
    { children: "one-for-all" },
    "reader",
  ],
  "its restarted parent's other child": (server, reader, parent) => [parent({ server, reader }), { strategy }, "top"],
  "its parent's other child, if it escalates": (server, reader, parent) => [
    parent({ server: { ...server, strategy: SupervisorStrategy.escalate }, reader }),
    { strategy },
    "top",
  ],
};

for (const [name, tree] of Object.entries(LATE_LISTENERS)) {
  Deno.test(`a handler listens at its second attempt beside a stream of ${name}`, { permissions: "none" }, async () => {
    await using stage = new Stage();
    const addrs = new Map<string, Addr<Do>>();
    const attempts: boolean[] = [];
    let isFree = true;
    const listen = act(() => (attempts.push(isFree), isFree || Promise.reject(IN_USE)));
    const [top, options, failing] = tree(
      { script: { started: (ctx) => ctx.address.trySend(listen) }, strategy },
      { script: SUBSCRIBING, strategy },
      (children) => parentOf([], addrs, children),
    );
    addrs.set("top", await stage.spawn("top", top, options));
    isFree = false;
    stage.clock.yield().then(() => isFree = true);
    await fail(addrs.get(failing)!);
    await stage.clock.settle();
    assertEquals(attempts, [true, false, true]);
  });
}

Deno.test("a drain keeps its earliest timeout when the start is repeated", { permissions: "none" }, async () => {
  await using stage = new Stage();
  let stops = 0;
  let handled = 0;
  const script: Script = {
    ...failingStarts([], [undefined, IN_USE]),
    stopped() {
      if (++stops === 2) { for (const timeout of [250, 900]) stage.system.stop(addr, { drain: true, timeout }); }
    },
  };
  const addr = await stage.spawn("server", script, { strategy });
  fail(addr);
  const slow = act(() => (handled++, new Promise<void>((done) => stage.clock.schedule(100, done))));
  for (let n = 0; n < 5; n++) addr.send(slow).catch((error) => error);
  await stage.clock.advance(1_000);
  assertEquals(handled, 2);
});

Deno.test("a start is repeated in each restart that a sibling causes", { permissions: "none" }, async () => {
  await using stage = new Stage();
  const addrs = new Map<string, Addr<Do>>();
  const starts: number[] = [];
  const script = failingStarts(starts, [undefined, IN_USE, undefined, IN_USE]);
  const children = { server: { script, strategy }, sibling: { strategy } };
  await stage.spawn("top", parentOf([], addrs, children), { children: "one-for-all" });
  for (let n = 0; n < 2; n++) {
    await fail(addrs.get("sibling")!);
    await stage.clock.settle();
  }
  assertEquals(starts, [0, 1, 1, 2, 2]);
});

Deno.test(
  "a port conflict in a start that is being stopped is an ordinary failure",
  { permissions: "none" },
  async () => {
    await using stage = new Stage();
    const script: Script = {
      started(ctx) {
        if (ctx.restarts === 0) return;
        stage.system.stop(ctx.address);
        throw IN_USE;
      },
    };
    const addr = await stage.spawn("server", script, { strategy });
    await fail(addr);
    await stage.clock.settle();
    assertEquals(stage.unobserved.map(({ error }) => error), [IN_USE]);
  },
);

Deno.test("a start is not repeated if the actor's group is about to restart it", { permissions: "none" }, async () => {
  await using stage = new Stage();
  const addrs = new Map<string, Addr<Do>>();
  const starts: number[] = [];
  const conflict = Promise.withResolvers<void>();
  // The conflict comes after a restart of the parent, so the port may be that of a predecessor.
  const script: Script = { started: (ctx) => starts.push(ctx.restarts) === 2 ? conflict.promise : undefined };
  const children = { server: { script, strategy }, sibling: { strategy } };
  const top = await stage.spawn("top", parentOf([], addrs, children), { strategy, children: "one-for-all" });
  await fail(top);
  await stage.clock.settle();
  await fail(addrs.get("sibling")!);
  await stage.clock.settle();
  conflict.reject(IN_USE);
  await stage.clock.settle();
  assertEquals([starts, stage.unobserved.map(({ error }) => error)], [[0, 0, 1], [IN_USE]]);
});
