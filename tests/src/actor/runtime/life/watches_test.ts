import { assertEquals, assertRejects, assertThrows } from "@std/assert";
import { type Addr, ContextClosedError, type Message, SupervisorStrategy } from "../../../../../mod.ts";
import { TestProbe } from "../../../../../src/testing/probe.ts";
import { act, boom, type Do, hang, parentOf, Scripted, Stage } from "../../../../support/scripted.ts";

const strategy = SupervisorStrategy.restart(3, 1_000);

/** An actor that notes what it hears, and watches `targets`. */
async function watcher(stage: Stage, targets: Addr<Do>[], options = {}): Promise<Addr<Do>> {
  const addr = await stage.spawn("w", {}, options);
  for (const target of targets) await watch(addr, target);
  stage.take();
  return addr;
}

function watch(addr: Addr<Do>, target: Addr<Do>): Promise<unknown> {
  return addr.send(act((ctx) => ctx.watch(target)));
}

Deno.test("watch() of an ended actor delivers one termination notice immediately, with the reason", async () => {
  await using stage = new Stage();
  const dead = await stage.spawn("dead", { started: boom });
  await watcher(stage, []);
  const heard = new TestProbe<Message>(stage.system);
  await heard.watch(dead);
  const { addr, reason, error } = await heard.receiveTerminated();
  assertEquals([addr, reason, (error as Error).message], [dead, "failed", "boom"]);
  await heard.watch(dead);
  assertEquals((await heard.receiveTerminated()).reason, "failed");
});

Deno.test("a watcher with a full mailbox and blocked senders still gets one termination notice", async () => {
  await using stage = new Stage();
  const target = await stage.spawn("t");
  const addr = await watcher(stage, [target], { capacity: 1 });
  const gate = Promise.withResolvers<void>();
  addr.doSend(act(() => gate.promise));
  for (const n of [1, 2, 3]) addr.doSend(act(() => stage.log.push(`${n}`)));
  await stage.clock.settle();
  assertEquals(addr.trySend(act(boom)), "full");
  await stage.system.stop(target);
  gate.resolve();
  await stage.clock.settle();
  assertEquals(stage.take(), ["-t", "1", "2", "3", "w heard /t stopped"]);
});

Deno.test("a target that is watched twice, or is a child and watched, gives one termination notice", async () => {
  await using stage = new Stage();
  const target = await stage.spawn("t");
  const addr = await watcher(stage, [target, target]);
  const child = await addr.send(act((ctx) => {
    const child = ctx.spawnChild(() => new Scripted(), { name: "c" });
    ctx.watch(child);
    return child;
  })) as Addr<Do>;
  await stage.system.stop(target);
  await stage.system.stop(child);
  await stage.clock.settle();
  assertEquals(stage.take(), ["-t", "w heard /t stopped", "w heard /w/c stopped"]);
});

Deno.test("calling watch() again while a termination notice is queued does not duplicate it", async () => {
  await using stage = new Stage();
  const target = await stage.spawn("t");
  const addr = await watcher(stage, [target]);
  const gate = Promise.withResolvers<void>();
  addr.doSend(act(async (ctx) => {
    await gate.promise;
    ctx.watch(target);
    ctx.unwatch(target);
    ctx.watch(target);
  }));
  await stage.clock.settle();
  await stage.system.stop(target);
  gate.resolve();
  await stage.clock.settle();
  assertEquals(stage.take(), ["-t", "w heard /t stopped"]);
});

Deno.test("unwatch() suppresses the termination notice, even if it is already queued", async () => {
  await using stage = new Stage();
  const [early, late] = [await stage.spawn("early"), await stage.spawn("late")];
  const addr = await watcher(stage, [early, late]);
  const gate = Promise.withResolvers<void>();
  addr.doSend(act(async (ctx) => {
    await gate.promise;
    ctx.unwatch(early);
    ctx.unwatch(late);
    ctx.unwatch(late);
  }));
  await stage.clock.settle();
  await stage.system.stop(early);
  gate.resolve();
  await stage.clock.settle();
  await stage.system.stop(late);
  await stage.clock.settle();
  assertEquals(stage.take(), ["-early", "-late"]);
});

Deno.test("a child that was unwatched ends without a termination notice", async () => {
  await using stage = new Stage();
  const addr = await watcher(stage, []);
  await addr.send(act((ctx) => {
    const child = ctx.spawnChild(() => new Scripted());
    ctx.unwatch(child);
    ctx.stopChild(child);
  }));
  await stage.clock.settle();
  assertEquals(stage.take(), []);
});

Deno.test("watch() of the actor's own address does nothing", async () => {
  await using stage = new Stage();
  const addr = await watcher(stage, []);
  await watch(addr, addr);
  await stage.system.stop(addr);
  assertEquals(stage.take(), ["-w"]);
});

Deno.test("neither a self-watch nor a removed watch marks a failure as observed", async () => {
  await using stage = new Stage();
  const addr = await watcher(stage, []);
  const target = await stage.spawn("t");
  await watch(target, target);
  await watch(addr, target);
  await addr.send(act((ctx) => ctx.unwatch(target)));
  target.doSend(act(boom));
  await stage.clock.settle();
  assertEquals(stage.unobserved.map(({ addr: { id } }) => id), ["/t"]);
});

Deno.test("two actors may watch each other", async () => {
  await using stage = new Stage();
  const other = await stage.spawn("o");
  const addr = await watcher(stage, [other]);
  await watch(other, addr);
  await stage.system.stop(other);
  await stage.clock.settle();
  assertEquals(stage.take(), ["-o", "w heard /o stopped"]);
  await stage.system.stop(addr);
  assertEquals(stage.take(), ["-w"]);
});

Deno.test("a watch survives a restart of the target and of the watcher", async () => {
  await using stage = new Stage();
  const target = await stage.spawn("t", {}, { strategy });
  const addr = await watcher(stage, [target], { strategy });
  for (const restarted of [target, addr]) restarted.doSend(act(boom));
  await stage.clock.settle();
  assertEquals(stage.take().toSorted(), ["+t", "+w", "-t", "-w"]);
  await stage.system.stop(target);
  await stage.clock.settle();
  assertEquals(stage.take(), ["-t", "w heard /t stopped"]);
});

Deno.test("a termination notice that is queued when the watcher restarts reaches the next incarnation", async () => {
  await using stage = new Stage();
  const target = await stage.spawn("t");
  const addr = await watcher(stage, [target], { strategy });
  const gate = Promise.withResolvers<void>();
  addr.doSend(act(() => gate.promise.then(boom)));
  await stage.clock.settle();
  await stage.system.stop(target);
  gate.resolve();
  await stage.clock.settle();
  assertEquals(stage.take(), ["-t", "-w", "+w", "w heard /t stopped"]);
});

Deno.test("a restarted parent gets no termination notices for the children of its previous instance", async () => {
  await using stage = new Stage();
  const addrs = new Map<string, Addr<Do>>();
  const family = parentOf(stage.log, addrs, { early: {}, late: {} });
  const addr = await stage.spawn("w", family, { strategy });
  const gate = Promise.withResolvers<void>();
  addr.doSend(act(() => gate.promise.then(boom)));
  await stage.clock.settle();
  await stage.system.stop(addrs.get("early")!);
  stage.take();
  gate.resolve();
  await stage.clock.settle();
  assertEquals(stage.take(), ["-late", "-w", "+w", "+early", "+late"]);
});

Deno.test("a worker's last messages arrive before its termination notice", async () => {
  await using stage = new Stage();
  for (const capacity of [1, 256]) {
    const boss = await watcher(stage, [], { capacity });
    const results = (n: number) => act(() => stage.log.push(`result ${n}`));
    boss.doSend(act((ctx) => {
      const work = act((worker) => {
        // Nobody waits for them: with room for one message, two must wait.
        for (const n of [1, 2, 3]) boss.doSend(results(n));
        worker.stop();
      });
      ctx.spawnChild(() => new Scripted(), { name: "worker" }).doSend(work);
    }));
    await stage.clock.settle();
    assertEquals(stage.take(), ["result 1", "result 2", "result 3", "w heard /w/worker stopped"]);
    await stage.system.stop(boss);
    stage.take();
  }
});

Deno.test("messages sent from stopped() arrive before the termination notice", async () => {
  await using stage = new Stage();
  const boss = await watcher(stage, [], { capacity: 1 });
  const stopped = () => {
    for (const n of [1, 2]) boss.doSend(act(() => stage.log.push(`last words ${n}`)));
  };
  await boss.send(act((ctx) => ctx.stopChild(ctx.spawnChild(() => new Scripted({ stopped }), { name: "unborn" }))));
  const child = await boss.send(act((ctx) => ctx.spawnChild(() => new Scripted({ stopped }), { name: "c" })));
  await stage.clock.settle();
  await stage.system.stop(child as Addr<Do>);
  await stage.clock.settle();
  const heard = stage.take();
  assertEquals(heard, ["w heard /w/unborn stopped", "last words 1", "last words 2", "w heard /w/c stopped"]);
});

Deno.test("a termination notice keeps FIFO order with senders blocked on a full mailbox", async () => {
  await using stage = new Stage();
  const target = await stage.spawn("t");
  const addr = await watcher(stage, [target], { capacity: 1 });
  const gate = Promise.withResolvers<void>();
  addr.doSend(act(() => gate.promise));
  await stage.clock.settle();
  const early = [1, 2].map((n) => addr.doSend(act(() => stage.log.push(`${n}`))));
  await stage.system.stop(target);
  const late = addr.doSend(act(() => stage.log.push("after")));
  gate.resolve();
  assertEquals(await Promise.all([...early, late]), ["sent", "sent", "sent"]);
  await stage.clock.settle();
  assertEquals(stage.take(), ["-t", "1", "2", "w heard /t stopped", "after"]);
});

Deno.test("a termination notice is delivered after the blocked senders ahead of it time out", async () => {
  await using stage = new Stage();
  const target = await stage.spawn("t");
  const addr = await watcher(stage, [target], { capacity: 1 });
  const gate = Promise.withResolvers<void>();
  addr.doSend(act(() => gate.promise));
  addr.doSend(act(() => stage.log.push("queued")));
  await stage.clock.settle();
  const impatient = addr.doSend(act(boom), { timeout: 10 });
  await stage.system.stop(target);
  await stage.clock.advance(10);
  assertEquals(await impatient, "timeout");
  gate.resolve();
  await stage.clock.settle();
  assertEquals(stage.take(), ["-t", "queued", "w heard /t stopped"]);
  assertEquals(addr.desiredSize, 1);
});

Deno.test("a watcher receives each kind of stop reason", async () => {
  await using stage = new Stage();
  const addr = await watcher(stage, []);
  const end = async (name: string, options: object, last: (target: Addr<Do>) => unknown): Promise<void> => {
    const target = stage.system.spawn(() => new Scripted(), { name, stopTimeout: 0, ...options });
    await watch(addr, target);
    last(target);
    await stage.clock.advance(0);
  };
  await end("stopped", {}, (target) => target.doSend(act((ctx) => ctx.stop())));
  await end("failed", {}, (target) => target.doSend(act(boom)));
  await end("limit", { strategy: SupervisorStrategy.restart(0, 1) }, (target) => target.doSend(act(boom)));
  await end("escalated", { strategy: SupervisorStrategy.escalate }, (target) => target.doSend(act(boom)));
  await end("abandoned", {}, (target) => {
    target.doSend(act((ctx) => (ctx.stop(), hang())));
  });
  const reasons = ["stopped", "failed", "restart-limit", "escalated", "abandoned"];
  assertEquals(stage.take().map((entry) => entry.split(" ").at(-1)), reasons);
});

Deno.test("the watchers of a child that stops with its parent get the reason `parent`", async () => {
  await using stage = new Stage();
  const addrs = new Map<string, Addr<Do>>();
  const parent = await stage.spawn("p", parentOf([], addrs, { c: {} }));
  await watcher(stage, [addrs.get("c")!, parent]);
  await stage.system.stop(parent);
  await stage.clock.settle();
  assertEquals(stage.take(), ["w heard /p/c parent", "-p", "w heard /p stopped"]);
});

Deno.test("stopping a watcher removes its watches from their targets", async () => {
  await using stage = new Stage();
  const target = await stage.spawn("t");
  for (let i = 0; i < 3; i++) {
    const addr = await watcher(stage, [target]);
    await stage.system.stop(addr);
  }
  stage.take();
  target.doSend(act(boom));
  await stage.clock.settle();
  assertEquals(stage.take(), ["-t"]);
  // Nobody watched it any more, so its failure is told.
  assertEquals(stage.unobserved.length, 1);
});

Deno.test("watch() and unwatch() throw for an object that is not an actor address", async () => {
  await using stage = new Stage();
  const addr = await stage.spawn("w", {}, { strategy: SupervisorStrategy.resume });
  const foreign = { id: "far" } as unknown as Addr<Do>;
  const watching = await assertRejects(() => watch(addr, foreign));
  assertEquals(
    (watching as Error & { cause: Error }).cause.message,
    "Cannot watch far: it is not the address of a local actor or of an actor in a cluster",
  );
  const unwatching = await assertRejects(() => addr.send(act((ctx) => ctx.unwatch(foreign))));
  assertEquals((unwatching as Error & { cause: Error }).cause.name, "TypeError");
});

Deno.test("an actor may watch an actor of another system", async () => {
  await using stage = new Stage();
  const other = new Stage();
  const target = await other.spawn("t");
  await watcher(stage, [target]);
  await other.system.shutdown();
  await stage.clock.settle();
  assertEquals(stage.take(), ["w heard /t shutdown"]);
});

Deno.test("Addr.closed resolves after stopped(), whether it is read before or after the actor ends", async () => {
  await using stage = new Stage();
  const addr = await stage.spawn("a", {}, { strategy });
  const early = [addr.closed, addr.closed].map((closed) =>
    closed.then(({ reason }) => `${reason} ${stage.log.at(-1)}`)
  );
  addr.doSend(act(boom));
  await stage.clock.settle();
  assertEquals(stage.take(), ["+a", "-a", "+a"]);
  await stage.system.stop(addr);
  assertEquals(await Promise.all(early), ["stopped -a", "stopped -a"]);
  assertEquals((await addr.closed).reason, "stopped");
});

Deno.test("unwatch() in the stopped hook ends a watch before the restart, and throws after that hook", async () => {
  await using stage = new Stage();
  const target = await stage.spawn("target");
  const unwatches: (() => void)[] = [];
  const addr = await stage.spawn(
    "w",
    {
      stopped: (ctx) => {
        ctx.unwatch(target);
        unwatches.push(() => ctx.unwatch(target));
      },
    },
    { strategy },
  );
  await watch(addr, target);
  await assertRejects(() => addr.send(act(boom)));
  await addr.send(act(() => {}));
  assertThrows(unwatches[0]!, ContextClosedError);
  stage.take();
  await stage.system.stop(target);
  await addr.send(act(() => {}));
  assertEquals(stage.take().filter((line) => line.startsWith("w")), []);
});

Deno.test("unwatch() of a child in the stopped hook lets the rest of that hook run, in a restart and in a stop", async () => {
  await using stage = new Stage();
  let child: Addr<Do>;
  let cleanUps = 0;
  const addr = await stage.spawn(
    "w",
    {
      started: (ctx) => {
        child = ctx.spawnChild(() => new Scripted());
      },
      stopped: (ctx) => {
        ctx.unwatch(child);
        cleanUps++;
      },
    },
    { strategy },
  );
  await assertRejects(() => addr.send(act(boom)));
  await addr.send(act(() => {}));
  await stage.system.stop(addr);
  assertEquals({ cleanUps, unobserved: stage.unobserved }, { cleanUps: 2, unobserved: [] });
});
