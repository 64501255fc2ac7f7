import { assert, assertEquals, assertMatch, assertRejects, assertThrows } from "@std/assert";
import {
  Actor,
  ActorFailedError,
  ActorSystem,
  type Addr,
  AskTimeoutError,
  type Context,
  type Message,
  NameTakenError,
  SupervisorStrategy,
} from "../../mod.ts";
import { ManualClock } from "../../src/testing/mod.ts";

interface Go extends Message<string> {
  type: "go";
}

class Goer extends Actor<Go> {
  go(): string {
    return "gone";
  }
}

/** Gives its context away. */
class Kept extends Actor {
  readonly #give: (ctx: Context<never>) => void;
  constructor(give: (ctx: Context<never>) => void) {
    super();
    this.#give = give;
  }
  override started(ctx: Context<never>): void {
    this.#give(ctx);
  }
}

Deno.test("a proxy message that is revoked while queued fails only its receiver", async () => {
  await using system = new ActorSystem();
  const addr = system.spawn(() => new Goer());
  // deno-lint-ignore cinema/plain-language -- what users send may be one
  const { proxy, revoke } = Proxy.revocable<Go>({ type: "go" }, {});
  assertEquals(addr.trySend(proxy), "sent");
  revoke();
  assertEquals(addr.trySend(proxy), "refused");
  // What it does to the actor is a failure, as if the handler had thrown.
  assertEquals((await addr.closed).reason, "failed");
  const other = system.spawn(() => new Goer());
  assertEquals(await other.send({ type: "go" }), "gone");
});

Deno.test("a failure reaches onUnobservedFailure if its ask has already timed out", async () => {
  const told: unknown[] = [];
  await using system = new ActorSystem({ onUnobservedFailure: ({ error }) => told.push(error) });
  const failing = Promise.withResolvers<string>();
  class Late extends Actor<Go> {
    go(): Promise<string> {
      return failing.promise;
    }
  }
  const addr = system.spawn(() => new Late());
  await assertRejects(() => addr.send({ type: "go" }, { timeout: 1 }), AskTimeoutError);
  failing.reject("late");
  await system.stop(addr);
  assertEquals(told, ["late"]);
});

Deno.test("an error in the stopped hook of an unwatched actor reaches onUnobservedFailure", async () => {
  const told: unknown[] = [];
  class Sore extends Actor {
    override stopped(): void {
      throw new Error("sore");
    }
  }
  const system = new ActorSystem({ onUnobservedFailure: ({ error }) => told.push(String(error)) });
  system.spawn(() => new Sore());
  await new Promise<void>((resolve) => queueMicrotask(resolve));
  await system.shutdown();
  await undefined;
  assertEquals(told, ["Error: sore"]);
});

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
  await system.shutdown();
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

Deno.test("a name, timeout or address of the wrong type throws TypeError or RangeError", async () => {
  await using system = new ActorSystem();
  const wrong = { name: 5 as never };
  assertThrows(() => system.spawn(() => new Goer(), wrong), TypeError, "it must be a non-empty string");
  await assertRejects(() => system.stop(null as never), TypeError, "it is not an actor of this system");
  const addr = system.spawn(() => new Goer());
  await assertRejects(() => addr.send({ type: "go" }, { timeout: "5" as never }), RangeError);
  assertThrows(() => new ActorSystem({ askTimeout: "5" as never }), RangeError, '"5" as askTimeout');
  assertThrows(() => SupervisorStrategy.restart(1, "5" as never), RangeError, '"5" as withinMs');
  const context = Promise.withResolvers<Context<never>>();
  system.spawn(() => new Kept(context.resolve));
  const ctx = await context.promise;
  assertThrows(() => ctx.sleep("5" as never), RangeError, '"5" as ms');
  assertThrows(() => ctx.runLater("5" as never, {} as never), RangeError, '"5" as ms');
  assertThrows(() => ctx.runInterval("5" as never, {} as never), RangeError, '"5" as ms');
});

Deno.test("a handler that throws a revoked proxy rejects its ask and is supervised as usual", async () => {
  // deno-lint-ignore cinema/plain-language -- what is thrown may be one
  const { proxy, revoke } = Proxy.revocable({}, {});
  revoke();
  class Thrower extends Actor<Go> {
    go(): string {
      throw proxy;
    }
  }
  await using system = new ActorSystem();
  const addr = system.spawn(() => new Thrower(), { strategy: SupervisorStrategy.resume });
  await assertRejects(() => addr.send({ type: "go" }), ActorFailedError);
  await assertRejects(() => addr.send({ type: "go" }), ActorFailedError);
  assert(addr.isAlive);
});

Deno.test("an unobserved failure is logged even if the thrown value cannot be converted to a string", async () => {
  const clock = new ManualClock();
  const lines: unknown[] = [];
  const { error: write } = console;
  console.error = (line: unknown) => lines.push(line);
  try {
    await using system = new ActorSystem({ clock });
    system.spawn(() => {
      throw Object.create(null);
    }, { name: "hostile" });
    await clock.settle();
  } finally {
    console.error = write;
  }
  assertEquals(lines.map((text) => `${text}`.split("\n")[0]), ["Actor /hostile ended (failed): (unreadable)"]);
});

Deno.test("a hook defined as a throwing getter does not block a group restart", async () => {
  class Trap extends Actor {}
  Object.defineProperty(Trap.prototype, "stopped", { get: () => assert(false, "trap") });
  class Crash extends Actor<Go> {
    go(_: Go, ctx: Context<Go>): string {
      if (ctx.restarts === 0) throw new Error("crash");
      return "gone";
    }
  }
  const child = Promise.withResolvers<Addr<Go>>();
  class Parent extends Actor {
    override started(ctx: Context<never>): void {
      const strategy = SupervisorStrategy.restart(1, 1_000);
      child.resolve(ctx.spawnChild(() => new Crash(), { strategy }));
      ctx.spawnChild(() => new Trap(), { strategy });
    }
  }
  await using system = new ActorSystem({ askTimeout: 1_000 });
  system.spawn(() => new Parent(), { children: "one-for-all" });
  const addr = await child.promise;
  await assertRejects(() => addr.send({ type: "go" }), ActorFailedError);
  assertEquals(await addr.send({ type: "go" }), "gone");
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

Deno.test("ctx.id does not overflow the stack for a deeply nested actor", async () => {
  const levels = 20_000;
  const reached = Promise.withResolvers<string>();
  class Level extends Actor {
    readonly #level: number;
    constructor(level: number) {
      super();
      this.#level = level;
    }
    override started(ctx: Context<never>): void {
      if (this.#level < levels) ctx.spawnChild(() => new Level(this.#level + 1), { name: "x" });
      else reached.resolve(ctx.id);
    }
  }
  await using system = new ActorSystem();
  system.spawn(() => new Level(1), { name: "x" });
  assertEquals(await reached.promise, "/x".repeat(levels));
});

Deno.test("a shutdown timeout abandons a very deep actor tree without overflowing the stack", async () => {
  const levels = 20_000;
  const isHanging = Promise.withResolvers<void>();
  class Level extends Actor {
    readonly #level: number;
    constructor(level: number) {
      super();
      this.#level = level;
    }
    override started(ctx: Context<never>): void | Promise<void> {
      if (this.#level < levels) return void ctx.spawnChild(() => new Level(this.#level + 1));
      isHanging.resolve();
      return new Promise(() => {});
    }
  }
  const clock = new ManualClock();
  const system = new ActorSystem({ clock });
  const top = system.spawn(() => new Level(1));
  await isHanging.promise;
  const stopped = system.stop(top, { drain: true, timeout: Infinity });
  await clock.settle();
  system.stop(top); // overrules the drain down to the last level
  const shutdown = system.shutdown({ timeout: 10 });
  await clock.advance(10);
  await Promise.all([shutdown, stopped]);
  assertEquals([(await top.closed).reason, clock.now()], ["stopped", 10]);
});

Deno.test("send() and doSend() accept a null signal", async () => {
  await using system = new ActorSystem();
  const addr = system.spawn(() => new Goer());
  const options = { signal: null as never };
  assertEquals(await addr.send({ type: "go" }, options), "gone");
  assertEquals(await addr.doSend({ type: "go" }, options), "sent");
});
