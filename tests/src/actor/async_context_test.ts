import { assertEquals } from "@std/assert";
import { AsyncLocalStorage } from "node:async_hooks";
import { Actor, ActorSystem, type Context, LateReply, type Message, SupervisorStrategy } from "../../../mod.ts";
import { startTelemetry } from "../../../src/telemetry/mod.ts";
import { act, Stage } from "../../support/scripted.ts";

/** Who is logged in, as database layers and loggers read it. */
const user = new AsyncLocalStorage<string>();

interface Who extends Message<unknown[]> {
  type: "who";
}
interface Fail extends Message {
  type: "fail";
}
interface Tick extends Message {
  type: "tick";
}

/** In whose context each part of the actor ran. */
type Seen = [part: string, user: unknown][];

class Everything extends Actor<Who | Fail | Tick> {
  readonly #seen: Seen;

  constructor(seen: Seen) {
    super();
    this.#seen = seen;
    if (seen.length > 0) this.#see("factory of a restart");
  }

  #see(part: string): void {
    this.#seen.push([part, user.getStore()]);
  }

  override async started(ctx: Context<Who | Fail | Tick>): Promise<void> {
    this.#see("started");
    await ctx.sleep(1);
    this.#see("started, later");
    ctx.runLater(1, { type: "tick" });
    ctx.addStream(ReadableStream.from([1]), {
      item: () => this.#see("item"),
      finished: () => this.#see("finished"),
    });
    ctx.spawnChild(() => new Child());
  }

  async who(): Promise<unknown[]> {
    const before = user.getStore();
    await new Promise((resolve) => setTimeout(resolve, 1));
    return [before, user.getStore()];
  }

  fail(): void {
    throw new Error("boom");
  }

  tick(): void {
    this.#see("tick");
  }

  override terminated(): void {
    this.#see("terminated");
  }

  override stopped(): void {
    this.#see("stopped");
  }
}

class Child extends Actor {
  override started(ctx: Context<never>): void {
    ctx.stop();
  }
}

const turnOfTheLoop = () => new Promise((resolve) => setTimeout(resolve, 10));

for (const telemetry of [false, true]) {
  Deno.test(`actor code does not inherit the async context of the caller that wakes it${telemetry ? ", with telemetry too" : ""}`, async () => {
    using _telemetry = telemetry ? startTelemetry() : undefined;
    const seen: Seen = [];
    const unobserved: unknown[] = [];
    const strategy = SupervisorStrategy.restart(1, 1_000);
    await user.run("ann", async () => {
      const system = new ActorSystem({ onUnobservedFailure: () => unobserved.push(user.getStore()) });
      const actor = system.spawn(() => new Everything(seen), { strategy });
      await turnOfTheLoop();
      const asked = ["ann", "bob", "eve"].map((name) => user.run(name, () => actor.send({ type: "who" })));
      // Long enough for the actor to have opened the stream of its mailbox, which wakes it in another way.
      for (let i = 0; i < 20; i++) asked.push(user.run("zoe", () => actor.send({ type: "who" })));
      for (const contexts of await Promise.all(asked)) assertEquals(contexts, [undefined, undefined]);
      for (let i = 0; i < 20; i++) {
        await turnOfTheLoop();
        assertEquals(await user.run("zoe", () => actor.send({ type: "who" })), [undefined, undefined]);
      }
      await user.run("bob", () => actor.doSend({ type: "fail" }));
      await turnOfTheLoop();
      await user.run("bob", () => actor.doSend({ type: "fail" }));
      await turnOfTheLoop();
      await user.run("eve", () => system.shutdown());
    });
    const parts = ["started", "started, later", "item", "finished", "terminated", "tick", "stopped"];
    assertEquals(new Set(seen.map(([part]) => part)), new Set([...parts, "factory of a restart"]));
    assertEquals(seen.filter(([, whose]) => whose !== undefined), []);
    assertEquals(new Set(unobserved), new Set([undefined]));
  });
}

Deno.test("the listeners of an actor's signals do not run in the context of the actor that causes the abort", async () => {
  await using stage = new Stage();
  const [shelf, customer] = [await stage.spawn("shelf"), await stage.spawn("customer")];
  const seen: Seen = [];
  const cancel = new AbortController();
  const take = act((ctx) => {
    const reply = new LateReply<unknown>();
    reply.signal.addEventListener("abort", () => seen.push(["reply", user.getStore()]));
    ctx.signal.addEventListener("abort", () => seen.push(["ctx", user.getStore()]));
    return reply;
  });
  const taken = Promise.allSettled([shelf.send(take, { signal: cancel.signal })]);
  await stage.clock.settle();
  await customer.send(act(() =>
    user.run("ann", () => {
      cancel.abort();
      return stage.system.stop(shelf);
    })
  ));
  await taken;
  assertEquals(seen, [["reply", undefined], ["ctx", undefined]]);
});
