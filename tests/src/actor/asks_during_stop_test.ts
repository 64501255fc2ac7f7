import { assertEquals } from "@std/assert";
import {
  Actor,
  ActorSystem,
  type Addr,
  type Context,
  LateReply,
  type Message,
  SupervisorStrategy,
} from "../../../mod.ts";
import { VirtualSystem } from "../../support/virtual.ts";

interface Get extends Message<number> {
  type: "get";
}
interface Hold extends Message<number> {
  type: "hold";
}
interface Fail extends Message {
  type: "fail";
}
type Asked = Get | Hold | Fail;

/** Awaits an answer, and says how that ended, and when. */
class Child extends Actor<Get> {
  readonly #ask: () => Promise<number>;
  readonly #ended: string[];
  constructor(ask: () => Promise<number>, ended: string[]) {
    super();
    this.#ask = ask;
    this.#ended = ended;
  }
  async get(_: Get, ctx: Context<Get>): Promise<number> {
    const { clock } = ctx.system;
    const since = clock.now();
    const result = await this.#ask().catch((error) => error.name);
    this.#ended.push(`${result} after ${clock.now() - since} ms`);
    return 0;
  }
}

/** Has a child, is busy for a while when it is asked, and may answer late. */
class Parent extends Actor<Asked> {
  readonly #child: () => Child;
  readonly #childKnown: (child: Addr<Get>) => void;
  constructor(child: () => Child, childKnown: (child: Addr<Get>) => void) {
    super();
    this.#child = child;
    this.#childKnown = childKnown;
  }
  override started(ctx: Context<Asked>): void {
    if (ctx.restarts === 0) this.#childKnown(ctx.spawnChild(this.#child));
  }
  async get(_: Get, ctx: Context<Asked>): Promise<number> {
    await ctx.sleep(100).catch(() => "It is to end");
    return 1;
  }
  hold(): LateReply<number> {
    return new LateReply();
  }
  fail(): void {
    throw new Error("boom");
  }
}

for (const end of ["stop", "restart", "drain"]) {
  for (const way of ["asks its parent", "waits for a LateReply of its parent", "asks somebody who asks its parent"]) {
    if (end === "restart" && way.includes("somebody")) continue; // That one is answered after the restart.
    Deno.test(`a child that ${way} does not hold up the ${end} of its parent`, async () => {
      await using system = new VirtualSystem({ onUnobservedFailure: () => {} });
      const ended: string[] = [];
      let child: Addr<Get>;
      const options = { timeout: 60_000 };
      const askParent = () => parent.send({ type: way.includes("LateReply") ? "hold" : "get" }, options);
      const friend = system.spawn(() => new Child(askParent, []));
      const ask = way.includes("somebody") ? () => friend.send({ type: "get" }, options) : askParent;
      const strategy = SupervisorStrategy.restart(5, 1_000);
      const make = () => new Parent(() => new Child(ask, ended), (spawned) => child = spawned);
      const parent: Addr<Asked> = system.spawn(make, { strategy });
      await system.clock.advance(1);
      // It is busy for 100 ms, so what it is asked has to wait.
      if (!way.includes("LateReply")) parent.trySend({ type: "get" });
      if (end === "restart" && !way.includes("LateReply")) parent.trySend({ type: "fail" });
      child!.trySend({ type: "get" });
      await system.clock.advance(10);
      if (end === "restart") parent.trySend({ type: "fail" });
      const stopped = end === "restart" ? undefined : system.stop(parent, { drain: end === "drain" });
      await system.clock.advance(200);
      await stopped;
      assertEquals(ended.length, 1);
    });
  }
}

Deno.test("stop() does not wait for a parent and child that are asking each other", async () => {
  await using system = new VirtualSystem();
  class Above extends Actor<Get> {
    async get(_: Get, ctx: Context<Get>): Promise<number> {
      return await ctx.spawnChild(() => new Child(() => above.send({ type: "get" }), ended)).send({ type: "get" });
    }
  }
  const ended: string[] = [];
  const above = system.spawn(() => new Above());
  above.trySend({ type: "get" });
  await system.clock.advance(1);
  await system.stop(above);
  assertEquals(ended, ["MailboxClosedError after 1 ms"]);
});

Deno.test("shutdown({ drain: false }) rejects a queued ask without waiting for the running handler", async () => {
  const system = new ActorSystem();
  const begun = Promise.withResolvers<void>();
  const held = Promise.withResolvers<void>();
  class Busy extends Actor<Get> {
    async get(): Promise<number> {
      begun.resolve();
      await held.promise;
      return 1;
    }
  }
  const busy = system.spawn(() => new Busy());
  const first = busy.send({ type: "get" });
  const second = busy.send({ type: "get" }).catch((error) => error.name);
  await begun.promise;
  const down = system.shutdown({ drain: false });
  assertEquals(await second, "MailboxClosedError");
  held.resolve();
  assertEquals(await first, 1);
  await down;
});

Deno.test("a child's ask to its parent rejects immediately while the parent stops its children to restart", async () => {
  await using system = new VirtualSystem({ onUnobservedFailure: () => {} });
  const ended: string[] = [];
  class Leaving extends Actor {
    override async stopped(): Promise<void> {
      const since = system.clock.now();
      const result = await parent.send({ type: "get" }).catch((error) => error.name);
      ended.push(`${result} after ${system.clock.now() - since} ms`);
    }
  }
  class Above extends Parent {
    override started(ctx: Context<Asked>): void {
      ctx.spawnChild(() => new Leaving());
    }
  }
  const strategy = SupervisorStrategy.restart(5, 1_000);
  const parent: Addr<Asked> = system.spawn(() => new Above(() => new Child(() => Promise.resolve(1), []), () => {}), {
    strategy,
  });
  await system.clock.advance(1);
  parent.trySend({ type: "fail" });
  await system.clock.advance(1);
  assertEquals(ended, ["MailboxClosedError after 0 ms"]);
});
