// Stories that are killed wherever something is stored: what is left is all or nothing.

import { assertEquals, assertGreater } from "@std/assert";
import { type Message, Rejection } from "../../../mod.ts";
import {
  DurableActor,
  type Entities,
  type Entity,
  entity,
  type StepContext,
  type Workflow,
  workflow,
} from "../../../src/durable/mod.ts";
import { killEverywhere } from "../../support/audited.ts";

/** A service outside, which does nothing twice for one key. */
class Service {
  readonly #done: Map<string, string> = new Map();
  readonly refuses: ReadonlySet<string>;
  constructor(refuses: readonly string[] = []) {
    this.refuses = new Set(refuses);
  }
  call(what: string, { idempotencyKey }: StepContext): string {
    if (this.refuses.has(what)) throw new Rejection(`${what} refused`);
    this.#done.set(idempotencyKey, what);
    return `${what} receipt`;
  }
  /** What was done and not taken back; a call that begins with "-" takes one back. */
  get left(): string[] {
    const left: string[] = [];
    for (const what of this.#done.values()) {
      if (!what.startsWith("-")) left.push(what);
      else left.splice(left.indexOf(what.slice(1)), 1);
    }
    return left.sort();
  }
}

interface Take extends Message<number> {
  readonly type: "take";
  readonly n: number;
}
const Shelves: Entity<Take> = entity<Take>("shelf");
class Shelf extends DurableActor<Take, { left: number }> {
  take({ n }: Take): number {
    if (n > this.state.left) throw new Rejection("Not enough on the shelf");
    return this.state.left -= n;
  }
}
const Orders: Workflow<number, string> = workflow<number, string>("order");
let service: Service;
let left: number;

async function placeOrder(entities: Entities): Promise<string> {
  entities.host(Shelves, () => new Shelf({ left: 10 }));
  entities.host(Orders, async (n, { step }) => {
    await step("reserve", ({ at }) => at(Shelves, "tea").send({ type: "take", n }), {
      undo: (_, { at }) => at(Shelves, "tea").send({ type: "take", n: -n }),
    });
    await step("charge", (ctx) => service.call("charge", ctx), { undo: (_, ctx) => service.call("-charge", ctx) });
    return await step("ship", (ctx) => service.call("ship", ctx));
  });
  const order = entities.at(Orders, "a");
  await order.start(2);
  const end = await order.result().catch((error) => error.message);
  left = await entities.at(Shelves, "tea").send({ type: "take", n: 0 });
  return end;
}

for (
  const [refuses, expected] of [
    [[], [["charge", "ship"], 8]],
    [["ship"], [[], 10]],
    [["charge"], [[], 10]],
  ] as const
) {
  Deno.test({
    name: `An order ends done or undone, wherever the process is killed${refuses.map((what) => `; ${what} refused`)}`,
    permissions: "none",
    async fn() {
      const kills = await killEverywhere({
        before: () => service = new Service(refuses),
        run: placeOrder,
        after: () => assertEquals([service.left, left], expected as unknown as [string[], number]),
      });
      assertGreater(kills, 10);
    },
  });
}

Deno.test({
  name: "A workflow with a sleep and a timed-out receive() continues exactly once after two kills at any commits",
  permissions: "none",
  async fn() {
    const Letters = workflow<string, string, Message & { type: "answer" }>("letter");
    let end: string;
    await killEverywhere(
      {
        before: () => service = new Service(),
        run: async (entities) => {
          entities.host(Letters, async (_, { step, sleep, receive }) => {
            await sleep(3_600_000);
            await step("letter", (ctx) => service.call("letter", ctx));
            const answer = await receive("answer", { timeout: 86_400_000 });
            await sleep(1);
            return await step("reminder", (ctx) => service.call(answer === undefined ? "reminder" : "thanks", ctx));
          });
          await entities.at(Letters, "a").start("Dear Ada");
          end = await entities.at(Letters, "a").result();
        },
        after: () => assertEquals([end, service.left], ["reminder receipt", ["letter", "reminder"]]),
      },
      { kills: 2 },
    );
  },
});

Deno.test({
  name: "Three parallel bookings all succeed or are all undone after two kills at any commits",
  permissions: "none",
  async fn() {
    const Trips = workflow<string, string[]>("trip");
    const places = ["flight", "hotel", "car"];
    for (const refuses of [[], ["hotel"], ["flight", "car"]]) {
      await killEverywhere(
        {
          before: () => service = new Service(refuses),
          run: async (entities) => {
            entities.host(
              Trips,
              (_, { step }) =>
                Promise.all(
                  places.map((place) =>
                    step(place, (ctx) => service.call(place, ctx), { undo: (_, ctx) => service.call(`-${place}`, ctx) })
                  ),
                ),
            );
            const trip = entities.at(Trips, "a");
            await trip.start("Lisbon");
            await trip.result().catch((error) => error);
          },
          after: () => assertEquals(service.left, refuses.length === 0 ? places.toSorted() : []),
        },
        { kills: 2 },
      );
    }
  },
});

Deno.test({
  name: "Later code and the undo see the stored result of a non-deterministic step, despite kills",
  permissions: "none",
  async fn() {
    const key = `/ ' "; -- % ?#\n\u202e😀 __proto__`;
    let [given, seen] = [0, [] as (number | undefined)[]];
    let times = 0;
    await killEverywhere({
      before: () => [given, seen] = [0, []],
      run: async (entities) => {
        entities.host(Orders, async (_, { step }) => {
          const price = await step("price", () => ++given, { undo: (price) => void seen.push(price) });
          await step("charge", () => void seen.push(price));
          throw new Rejection(`Nobody pays ${price}`);
        });
        const order = entities.at(Orders, key);
        await order.start(1);
        seen.push(Number((await order.result().catch((error) => error.message)).slice("Nobody pays ".length)));
      },
      after: () => {
        times = Math.max(times, given);
        assertEquals(new Set(seen).size, 1, `${seen}`);
      },
    });
    assertEquals(times, 2);
  },
});

Deno.test("a step that is cancelled in the turn that asks for it never begins, wherever the process is killed", async () => {
  const Mailings: Workflow<void, void> = workflow<void>("mailing");
  let mails = 0;
  await killEverywhere({
    run: async (entities) => {
      entities.host(Mailings, async (_, { step }) => {
        await Promise.all([step("mail", () => void mails++), Promise.reject(new Rejection("No address"))]);
      });
      await entities.at(Mailings, "a").start();
      await entities.at(Mailings, "a").result().catch((error) => assertEquals(error.message, "No address"));
    },
    after: () => assertEquals(mails, 0),
  });
});
