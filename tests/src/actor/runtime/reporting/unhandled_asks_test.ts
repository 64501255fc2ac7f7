import { assertEquals, assertMatch } from "@std/assert";
import {
  Actor,
  type ActorRef,
  ActorSystem,
  type Addr,
  type Context,
  type Message,
  SupervisorStrategy,
} from "../../../../../mod.ts";
import { listenForRejections } from "../../../../../src/actor/runtime/reporting/rejections.ts";
import { needs } from "../../../../support/permissions.ts";
import { runProgram } from "../../../../support/program.ts";
import { recordEvents } from "../../../../support/record.ts";
import { VirtualSystem } from "../../../../support/virtual.ts";

needs("run");

interface Get extends Message<number> {
  type: "get";
}
interface Order extends Message<number> {
  type: "order";
}

/** Never answers, or fails after 100 ms. */
class Shop extends Actor<Get> {
  readonly #fails: boolean;
  constructor(fails: boolean) {
    super();
    this.#fails = fails;
  }
  async get(_: Get, ctx: Context<Get>): Promise<number> {
    await ctx.sleep(this.#fails ? 100 : 1e9);
    throw new Error("The shop is closed");
  }
}

/** What `Order` does with the shops. */
type Handler = (ctx: Context<Order>) => Promise<number>;

class Desk extends Actor<Order> {
  readonly #handler: Handler;
  constructor(handler: Handler) {
    super();
    this.#handler = handler;
  }
  order(_: Order, ctx: Context<Order>): Promise<number> {
    return this.#handler(ctx);
  }
}

/** Counts what reaches the program as an unhandled rejection, and keeps it from ending the test. */
class Unhandled implements Disposable {
  readonly reasons: unknown[] = [];
  readonly #listen = (event: PromiseRejectionEvent): void => {
    event.preventDefault();
    this.reasons.push(event.reason);
  };
  constructor() {
    // Cinema must listen first, as in a program that has created a system. Otherwise it cannot withhold a rejection.
    listenForRejections();
    addEventListener("unhandledrejection", this.#listen);
  }
  [Symbol.dispose](): void {
    removeEventListener("unhandledrejection", this.#listen);
  }
}

const shapes: Record<string, (ask: () => Promise<number>) => Promise<unknown>> = {
  "an ask": (ask) => ask(),
  "a Promise.all of asks": (ask) => Promise.all([ask(), ask()]),
  "a promise chained to an ask": (ask) => ask().then((price) => 2 * price),
  "an async function that asks": async (ask) => 2 * await ask(),
};

for (const [shape, askIn] of Object.entries(shapes)) {
  for (const cause of ["its time-out", "a failure", "the receiver's stop"]) {
    Deno.test(`${shape} that is awaited a moment after ${cause} causes no unhandled rejection or report`, async () => {
      using unhandled = new Unhandled();
      await using system = new VirtualSystem();
      const events = recordEvents(system);
      const shop = system.spawn(() => new Shop(cause === "a failure"), { strategy: SupervisorStrategy.resume });
      let error: unknown;
      const desk = system.spawn(() =>
        new Desk(async (ctx) => {
          const asked = askIn(() => shop.send({ type: "get" }, { timeout: 200 }));
          await ctx.sleep(2_000);
          await asked.catch((reason) => error = reason);
          return 1;
        })
      );
      const order = desk.send({ type: "order" });
      await system.clock.advance(10);
      if (cause === "the receiver's stop") {
        const stopped = system.stop(shop, { timeout: 0 });
        await system.clock.advance(1);
        await stopped;
      }
      await system.clock.advance(10_000);
      assertEquals([await order, unhandled.reasons], [1, []]);
      assertMatch(String(error), /^(AskTimeout|ActorFailed|HandlerAbandoned|MailboxClosed)Error: /);
      assertEquals(events.filter((event) => event.kind === "failed" && event.error === error), []);
    });
  }
}

Deno.test("a Promise.all of asks that a handler makes after an await causes no unhandled rejection", async () => {
  using unhandled = new Unhandled();
  await using system = new VirtualSystem();
  const shop = system.spawn(() => new Shop(false));
  const ask = () => shop.send({ type: "get" }, { timeout: 200 });
  const desk = system.spawn(() =>
    new Desk(async (ctx) => {
      await ask().catch(() => "It takes too long");
      const both = Promise.all([ask(), ask()]);
      await ctx.sleep(2_000);
      return both.then(() => 1, () => 2);
    })
  );
  const order = desk.send({ type: "order" });
  await system.clock.advance(4_000);
  assertEquals([await order, unhandled.reasons], [2, []]);
});

for (const end of ["a stop", "a restart"]) {
  Deno.test(`${end} causes no unhandled rejection while a handler awaits several asks in turn`, async () => {
    using unhandled = new Unhandled();
    await using system = new VirtualSystem();
    const shops: ActorRef<Get>[] = [1, 2, 3].map(() => system.spawn(() => new Shop(false)));
    const handler: Handler = async ({ signal }) => {
      const asked = shops.map((shop) => shop.send({ type: "get" }, { signal, timeout: 60_000 }));
      let sum = 0;
      for (const each of asked) sum += await each;
      return sum;
    };
    let [desk, broken]: Addr<Order>[] = [];
    class Parent extends Actor {
      override started(ctx: Context<never>): void {
        const strategy = SupervisorStrategy.restart(1, 1_000);
        desk = ctx.spawnChild(() => new Desk(handler), { strategy });
        broken = ctx.spawnChild(() => new Desk(() => Promise.reject(new Error("boom"))), { strategy });
      }
    }
    system.spawn(() => new Parent(), { children: "one-for-all" });
    await system.clock.advance(1);
    desk!.trySend({ type: "order" });
    await system.clock.advance(1);
    if (end === "a stop") await system.stop(desk!);
    else broken!.trySend({ type: "order" });
    await system.clock.advance(10_000);
    assertEquals([desk!.isAlive, unhandled.reasons], [end === "a restart", []]);
  });
}

Deno.test("a failed ask that is never awaited is reported as a failure of the asking actor", async () => {
  using unhandled = new Unhandled();
  await using system = new VirtualSystem();
  const events = recordEvents(system);
  const shop = system.spawn(() => new Shop(false));
  const desk = system.spawn(() =>
    new Desk(() => {
      shop.send({ type: "get" }, { timeout: 100 });
      return Promise.resolve(1);
    }), { name: "desk" });
  assertEquals(await desk.send({ type: "order" }), 1);
  await system.clock.advance(10_000);
  const told = events.flatMap((event) => event.kind === "failed" ? [[event.addr.id, String(event.error)]] : []);
  assertEquals([told.length, told[0]?.[0], unhandled.reasons], [1, "/desk", []]);
  assertMatch(told[0]![1]!, /Cannot get a reply to "get"/);
});

Deno.test("an error thrown in the catch() of an ask is still an unhandled rejection", async () => {
  using unhandled = new Unhandled();
  await using system = new VirtualSystem();
  const shop = system.spawn(() => new Shop(false));
  const bug = new TypeError("Cannot read properties of undefined");
  const desk = system.spawn(() =>
    new Desk(() => {
      shop.send({ type: "get" }, { timeout: 100 }).catch(() => {
        throw bug;
      });
      return Promise.resolve(1);
    })
  );
  assertEquals(await desk.send({ type: "order" }), 1);
  await system.clock.advance(10_000);
  assertEquals(unhandled.reasons, [bug]);
});

Deno.test("a program whose own `await` of an ask fails ends with that error", async () => {
  for (const [how, code] of [["await ask();", 1], ["(async () => void await ask())();", 1], ["ask();", 0]] as const) {
    const source = `
      import { Actor, ActorSystem, Rejection } from "${new URL("../../../../../mod.ts", import.meta.url)}";
      class Bank extends Actor { pay() { throw new Rejection("Not enough money"); } }
      class Desk extends Actor { order() { return bank.send({ type: "pay" }); } }
      await using system = new ActorSystem();
      const bank = system.spawn(() => new Bank());
      const desk = system.spawn(() => new Desk());
      const ask = () => desk.send({ type: "order" });
      ${how}
      // Replies keep their order, so the first ask has failed after this one. The runtime reports it in a later turn.
      await ask().catch(() => {});
      await new Promise((resolve) => setTimeout(resolve, 0));`;
    const result = await runProgram("--quiet", `data:text/javascript,${encodeURIComponent(source)}`);
    assertEquals(result.code, code, how);
    assertMatch(result.stderr, /Not enough money/, how);
  }
});

Deno.test("a failed ask that is never awaited is reported at shutdown", async () => {
  using _ = new Unhandled();
  const system = new ActorSystem();
  const events = recordEvents(system);
  const shop = system.spawn(() => new Shop(false), { stopTimeout: 0 });
  shop.send({ type: "get" }, { timeout: 5 });
  // The first ask has timed out when this one has.
  await shop.send({ type: "get" }, { timeout: 5 }).catch(String);
  await new Promise((resolve) => setTimeout(resolve, 0));
  await system.shutdown({ timeout: 10 });
  await new Promise((resolve) => setTimeout(resolve, 0));
  assertEquals(events.flatMap((event) => event.kind === "failed" ? [event.addr.id] : []), ["/Shop-1"]);
});
