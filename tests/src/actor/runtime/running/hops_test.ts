import { assertEquals, assertLess, assertRejects } from "@std/assert";
import { ActorSystem, type Addr, ask, type Context, type Message, MethodActor, Rejection, tell } from "@cinema/cinema";
import { AWAITED_HOPS_MAX } from "../../../../../src/base/limits.ts";
import { ManualClock } from "../../../../../src/testing/manual_clock.ts";

const permissions = "none";

type Pass = Message & { type: "pass" };

/** Passes a message down a line of children. */
class Relay extends MethodActor {
  readonly #hops: number;
  readonly #arrived: () => void;
  #next: Addr<Pass> | undefined;

  constructor(hops: number, arrived: () => void) {
    super();
    this.#hops = hops;
    this.#arrived = arrived;
  }

  pass(_: object, ctx: Context<never>): void {
    if (this.#hops === 0) return this.#arrived();
    this.#next ??= ctx.spawnChild(() => new Relay(this.#hops - 1, this.#arrived));
    this.#next.doSend({ type: "pass" });
  }

  refuse(_: object, ctx: Context<never>): void {
    this.pass({}, ctx);
    throw new Rejection("no");
  }
}

const newSystem = () => new ActorSystem({ clock: new ManualClock() });

Deno.test("an awaited send resolves after idle actors have forwarded it", { permissions }, async () => {
  for (const hops of [1, 2, 3, AWAITED_HOPS_MAX - 1]) {
    await using system = newSystem();
    let arrived = 0;
    const first = system.spawn(() => new Relay(hops, () => arrived++));
    assertEquals([await tell(first).pass(), arrived], ["sent", 1]);
    await ask(first).pass();
    assertEquals(arrived, 2);
    await assertRejects(() => ask(first).refuse(), Rejection);
    assertEquals(arrived, 3);
  }
});

Deno.test("an awaited tell does not wait for a long chain of forwarding actors", { permissions }, async () => {
  await using system = newSystem();
  let arrived = 0;
  await tell(system.spawn(() => new Relay(3 * AWAITED_HOPS_MAX, () => arrived++))).pass();
  assertEquals(arrived, 0);
});

Deno.test("a tell that is not forwarded resolves within a few microtasks", { permissions }, async () => {
  await using system = newSystem();
  let isSent = false;
  tell(system.spawn(() => new Relay(0, () => {}))).pass().then(() => isSent = true);
  let microtasks = 0;
  for (; !isSent; microtasks++) await undefined;
  assertLess(microtasks, 4);
});

Deno.test("concurrent asks to idle actors resolve in the order they were sent", { permissions }, async () => {
  await using system = newSystem();
  const actors = [0, 1, 2].map(() => system.spawn(() => new Relay(0, () => {})));
  const order: number[] = [];
  await Promise.all(actors.map((actor, index) => ask(actor).pass().then(() => order.push(index))));
  assertEquals(order, [0, 1, 2]);
});

Deno.test("an ask resolves before Addr.closed when its handler stops the actor", { permissions }, async () => {
  await using system = newSystem();
  const line = system.spawn(() => new Relay(AWAITED_HOPS_MAX, () => {}));
  class Leaver extends MethodActor {
    leave(_: object, ctx: Context<never>): void {
      tell(line).pass();
      ctx.stop();
    }
  }
  const leaver = system.spawn(() => new Leaver());
  const order: string[] = [];
  await Promise.all([ask(leaver).leave().then(() => order.push("reply")), leaver.closed.then(() => order.push("end"))]);
  assertEquals(order, ["reply", "end"]);
});
