// What newcomers write first either works, or leads to its fix. In virtual time.

import { assertEquals, assertMatch, assertRejects } from "@std/assert";
import { ActorSystem } from "../../../mod.ts";
import {
  ask,
  DurableMethodActor,
  Entities,
  entity,
  MemoryStore,
  Rejection,
  type StepContext,
  tell,
  workflow,
} from "../../../src/durable/mod.ts";
import { ManualClock } from "../../../src/testing/mod.ts";
import { recordLog } from "../../support/recorded_log.ts";

/** Runs a process on `store`. Returns its log as lines of level, code and message. */
async function logOf(
  act: (entities: Entities, clock: ManualClock) => unknown,
  store = new MemoryStore({ forgets: false }),
): Promise<string> {
  using log = recordLog();
  const clock = new ManualClock();
  {
    await using system = new ActorSystem({ clock });
    await using entities = await Entities.open(system, { store });
    await act(entities, clock);
    await clock.advance(1_000);
  }
  await clock.settle();
  return log.records.map(({ level, code, message }) => `${level} ${code}: ${message}`).join("\n");
}

const causeOf = async (sent: Promise<unknown>) => `${(await assertRejects(() => sent, Error)).cause}`;

let inHandler: (state: { left: number }) => unknown;

class Stock extends DurableMethodActor<{ left: number }> {
  take(): number {
    return --this.state.left;
  }
  left(): number {
    return this.state.left;
  }
  refuse(): void {
    this.state.left = 0;
    throw new Rejection("No");
  }
  replace(): void {
    this.state.left = 0;
    // @ts-expect-error: The compiler refuses it too.
    this.state = { left: 0 };
  }
  run(): unknown {
    return inHandler(this.state);
  }
}
const Stocks = entity<Stock>("stock");

function hostTea(entities: Entities) {
  entities.host(Stocks, () => new Stock({ left: 10 }));
  return ask(entities.at(Stocks, "tea"));
}

Deno.test("an assignment to the state, and a call after await using, name their remedies", async () => {
  let tea!: ReturnType<typeof hostTea>;
  await logOf(async (entities) => assertMatch(await causeOf((tea = hostTea(entities)).replace()), /Object\.assign/));
  await assertRejects(() => tea.left(), Error, "await using");
});

Deno.test("a factory that expects the key is warned of, and an async started() names its remedy", async () => {
  class Eager extends Stock {
    async started(): Promise<void> {}
  }
  const log = await logOf(async (entities) => {
    entities.host(Stocks, (_key?: string) => new Eager({ left: 1 }) as Stock);
    assertMatch(await causeOf(ask(entities.at(Stocks, "tea")).left()), /in the handlers that need it/);
  });
  assertMatch(log, /^warn factory-parameter: .*ctx\.key/);
});

Deno.test("an ordinary error between steps leads to Rejection", async () => {
  const Orders = workflow("order", (_: void): Promise<void> => Promise.reject(new Error("Sold out")));
  const log = await logOf((entities) => (entities.host(Orders), entities.at(Orders, "1").start()));
  assertMatch(log, /held.*Sold out.*Rejection/);
});

Deno.test("a change outside a turn is reported at the unload, unless a later turn has stored it", async () => {
  const saveLater = (then?: "left" | "replace") =>
    logOf(async (entities, clock) => {
      const tea = hostTea(entities);
      inHandler = (state) => void clock.schedule(50, () => state.left--);
      await tea.run();
      await clock.advance(100);
      if (then !== undefined) await Promise.allSettled([tea[then]()]);
    });
  assertMatch(await saveLater(), /^warn lost-change: .*\/stock\/tea.*ctx\.runLater/);
  assertEquals(await saveLater("left"), "");
  // What a failed turn leaves behind is no such change.
  assertEquals((await saveLater("replace")).includes("lost-change"), false);
});

Deno.test("a first projection warns of actors that had a plain state, and of no others", async () => {
  class Count {
    left = 10;
    id = crypto.randomUUID();
    tags = new Set<string>();
    taken(): void {
      this.left--;
    }
  }
  class Shelf extends DurableMethodActor<Count> {
    take(): void {
      this.persist({ type: "taken" });
    }
    id(): string {
      return this.state.id;
    }
  }
  const Shelves = entity<Shelf>("stock");
  const project = async (entities: Entities) => {
    entities.host(Shelves, () => new Shelf(new Count()));
    await ask(entities.at(Shelves, "pot")).id();
    await ask(entities.at(Shelves, "tea")).take();
    await entities.project("table", Shelves, Count, () => {}).caughtUp();
  };
  assertEquals(await logOf(project), "");
  const store = new MemoryStore();
  await logOf((entities) => hostTea(entities).take(), store);
  assertMatch(await logOf(project, store), /^warn projection-incomplete: .*\/stock\/tea/);
  assertEquals(await logOf(project, store), "");
});

Deno.test("the advice about a step in finally is a warning, and no failure", async () => {
  const Offers = workflow<void, void>("offer");
  const log = await logOf(async (entities, clock) => {
    entities.host(Offers, (_, { sleep, step }) => sleep(60_000).finally(() => step("mail", () => {})));
    await entities.at(Offers, "1").start();
    await clock.advance(100);
    await entities.at(Offers, "1").cancel();
  });
  assertMatch(log, /^warn entities\.warning: \/offer\/1: "mail" begins after a cancel.*$/);
});

Deno.test("a step that changes an actor through entities.at without a key is warned of once", async () => {
  const logOfStep = (run: (entities: Entities, ctx: StepContext) => Promise<unknown>) =>
    logOf(async (entities) => {
      const Orders = workflow("order", (_: void, { step }) => step("reserve", (ctx) => run(entities, ctx)));
      hostTea(entities);
      entities.host(Orders);
      for (const key of ["1", "2"]) await entities.at(Orders, key).start();
    });
  for (const send of [ask, tell] as (typeof ask)[]) {
    const log = await logOfStep((entities) => send(entities.at(Stocks, "tea")).take());
    assertMatch(log, /^warn repeatable-change: The step "reserve" has changed \/stock\/tea with "take".*$/);
  }
  const quiet = await logOfStep(async (entities, { at, idempotencyKey }) => {
    const tea = ask(entities.at(Stocks, "tea"));
    await tea.left();
    await assertRejects(() => tea.refuse(), Rejection);
    await ask(entities.at(Stocks, "tea", { idempotencyKey })).take();
    // What an actor sends is not sent by the step that has called it.
    inHandler = () => tea.take();
    await ask(at(Stocks, "pot")).run();
  });
  assertEquals(quiet, "");
});

Deno.test("a step's at says that it ignores an idempotency key", async () => {
  const log = await logOf(async (entities) => {
    // @ts-expect-error It takes no options.
    const take = ({ at }: StepContext) => ask(at(Stocks, "tea", { idempotencyKey: "1" })).take();
    const Orders = workflow("order", (_: void, { step }) => step("reserve", take));
    hostTea(entities);
    entities.host(Orders);
    await entities.at(Orders, "1").start();
  });
  assertMatch(log, /^warn unknown-option: .*use entities\.at\(\) for a key of your own/);
});
