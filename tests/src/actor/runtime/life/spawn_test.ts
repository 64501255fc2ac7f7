import { assert, assertEquals, assertMatch, assertThrows } from "@std/assert";
import {
  Actor,
  ActorSystem,
  type ChildrenPolicy,
  type Context,
  type Message,
  NameTakenError,
  type SpawnOptions,
  type SupervisorStrategy,
} from "../../../../../mod.ts";
import { act, boom, type Do, Scripted, Stage } from "../../../../support/scripted.ts";

Deno.test("spawn() throws an error that names the invalid option, and spawns nothing", async () => {
  await using stage = new Stage();
  const wrong: [SpawnOptions<Do>, typeof TypeError | typeof RangeError, string][] = [
    [{ strategy: { kind: "stop" } as unknown as SupervisorStrategy }, TypeError, "must be a SupervisorStrategy"],
    [{ strategy: null as unknown as SupervisorStrategy }, TypeError, "must be a SupervisorStrategy"],
    [{ children: "all" as ChildrenPolicy }, TypeError, 'or "rest-for-one", but is "all"'],
    [{ stopTimeout: -1 }, RangeError, "Cannot use -1 as stopTimeout"],
    [{ stopTimeout: NaN }, RangeError, "Cannot use NaN as stopTimeout"],
    [
      { stopTimeout: "5" as never },
      RangeError,
      'Cannot use "5" as stopTimeout: it must be a number >= 0 or Infinity, not a string',
    ],
    [{ handlerTimeout: 0 }, RangeError, "Cannot use 0 as handlerTimeout: it must be a number > 0 or Infinity"],
    [{ handlerTimeout: "100" as never }, RangeError, 'Cannot use "100" as handlerTimeout'],
    [{ idleTimeout: "100" as never }, RangeError, 'Cannot use "100" as idleTimeout'],
    [{ idleTimeout: null as never }, RangeError, "Cannot use null as idleTimeout"],
    [{ stopOrder: "first" as never }, TypeError, 'in the order "first"'],
    [{ capacity: 0 }, RangeError, "Cannot use 0 as capacity"],
    [{ capacity: "5" as never }, RangeError, 'Cannot use "5" as capacity'],
    [{ maxWaiting: "5" as never }, RangeError, 'Cannot use "5" as maxWaiting'],
    [{ name: "" }, TypeError, 'Cannot use "" as a name'],
    [{ name: "a/b" }, TypeError, 'Cannot use "a/b" as a name'],
  ];
  let made = 0;
  const factory = () => {
    made++;
    return new Scripted();
  };
  for (const [options, ErrorClass, text] of wrong) {
    assertThrows(() => stage.system.spawn(factory, options), ErrorClass, text);
  }
  assertEquals([made, stage.system.actors.length], [0, 0]);
});

Deno.test("spawn() copies its options, so later changes to the object have no effect", async () => {
  await using stage = new Stage();
  const options: { name: string; capacity: number } = { name: "a", capacity: 5 };
  const first = stage.system.spawn(() => new Scripted(), options);
  Object.assign(options, { name: "b", capacity: 7 });
  const second = stage.system.spawn(() => new Scripted(), options);
  assertEquals([first.id, first.desiredSize], ["/a", 5]);
  await stage.system.stop(first);
  assertThrows(() => stage.system.spawn(() => new Scripted(), { name: "b" }), NameTakenError);
  const third = stage.system.spawn(() => new Scripted(), { name: "a" });
  assertEquals(stage.system.actors, [second, third]);
});

Deno.test("spawn() throws if the factory is not a function", async () => {
  await using stage = new Stage();
  for (const wrong of [undefined, null, new Scripted(), "Scripted", {}]) {
    assertThrows(() => stage.system.spawn(wrong as never), TypeError, "expected a function that creates the actor");
  }
  assertEquals(stage.system.actors, []);
});

Deno.test("spawn() calls the factory synchronously and started() in a microtask", async () => {
  await using stage = new Stage();
  const order: string[] = [];
  stage.system.spawn(() => {
    order.push("factory");
    return new Scripted({ started: () => order.push("started") });
  });
  order.push("spawned");
  await undefined;
  assertEquals(order, ["factory", "spawned", "started"]);
});

Deno.test("spawn() never throws what the factory throws", async () => {
  await using stage = new Stage();
  const addr = stage.system.spawn((): Scripted => boom(), { name: "a" });
  assertEquals([addr.id, (await addr.closed).reason], ["/a", "failed"]);
});

Deno.test("a message sent before started() finishes is handled afterwards", async () => {
  await using stage = new Stage();
  const gate = Promise.withResolvers<void>();
  const addr = stage.system.spawn(() => new Scripted({ started: () => gate.promise }));
  const reply = addr.send(act(() => stage.log.push("handled")));
  await stage.clock.settle();
  assertEquals(stage.take(), []);
  gate.resolve();
  assertEquals(await reply, 1);
});

interface Go extends Message<string> {
  type: "go";
}

class Goer extends Actor<Go> {
  go(): string {
    return "gone";
  }
}

Deno.test("an endless chain of spawns does not starve timers", async () => {
  const system = new ActorSystem();
  let spawned = 0;
  class Link extends Actor {
    override started(ctx: Context<never>): void {
      if (spawned++ < 1_000_000) ctx.system.spawn(() => new Link());
      ctx.stop();
    }
  }
  system.spawn(() => new Link());
  await new Promise((resolve) => setTimeout(resolve, 10));
  assert(spawned < 1_000_000, `the timer fired only after ${spawned} actors`);
  await system.shutdown({ drain: false });
});

Deno.test("an actor's name is already reserved while its factory runs, and the factory can call shutdown()", async () => {
  const system = new ActorSystem();
  const addr = system.spawn(() => {
    assertThrows(() => system.spawn(() => new Goer(), { name: "x" }), NameTakenError);
    system.shutdown();
    return new Goer();
  }, { name: "x" });
  assertEquals([addr.isAlive, system.actors.map(({ id }) => id)], [false, ["/x"]]);
  await system.shutdown();
  assertEquals([(await addr.closed).reason, system.actors.length], ["shutdown", 0]);
});

Deno.test("an actor gets the id Actor-N if its class name is invalid or throws", async () => {
  await using system = new ActorSystem();
  const throwing = {
    get(): never {
      throw new Error("no");
    },
  };
  for (const name of [{ value: () => "a/b" }, { value: Symbol("name") }, { value: 5 }, throwing]) {
    const kind = Object.defineProperty(class extends Goer {}, "name", name);
    const addr = system.spawn(() => new kind());
    assertMatch(addr.id, /^\/Actor-\d+$/);
    assertEquals(await addr.send({ type: "go" }), "gone");
  }
});
