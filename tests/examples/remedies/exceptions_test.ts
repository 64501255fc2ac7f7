// The exceptions that the manual names for its rules and guarantees, and their remedies, in virtual time.

import { assertEquals, assertRejects } from "@std/assert";
import { hostWallets, Transfers, Wallets } from "../../../examples/service/wallets.ts";
import { Accounts, hostPayments, Payments } from "../../../examples/tenants/payments.ts";
import { ActorSystem, ask, AskTimeoutError, Rejection } from "../../../mod.ts";
import {
  DurableMethodActor,
  Entities,
  entity,
  type StepContext,
  workflow,
  type WorkflowContext,
} from "../../../src/durable/mod.ts";
import { ManualClock } from "../../../src/testing/spi.ts";
import { AuditedStore } from "../../support/audited.ts";
import { test } from "../../support/pure.ts";
import { recordLog } from "../../support/recorded_log.ts";

const MINUTE = 60_000;
const HOUR = 60 * MINUTE;
const DAY = 24 * HOUR;

/** A clock and a store, which one release after another uses. */
class Releases extends ManualClock {
  readonly #store = new AuditedStore();

  async deploy<T>(act: (entities: Entities) => Promise<T>): Promise<T> {
    using _log = recordLog();
    await using system = new ActorSystem({ clock: this });
    await using entities = await Entities.open(system, { store: this.#store });
    return await act(entities);
  }

  work(ms: number): Promise<void> {
    return new Promise((resolve) => this.schedule(ms, resolve));
  }
}

for (const repair of ["a fork", "one cancel under the old code", "two cancels under the fixed code"]) {
  test(`a workflow whose bug has passed a step in finally stays held until ${repair}`, async () => {
    const releases = new Releases();
    const effects: string[] = [];
    function hostOrder(entities: Entities, { hasBug }: { hasBug: boolean }) {
      const Orders = workflow("order", async (_: void, { step, shield }) => {
        try {
          await step("charge", () => void effects.push("charge"), { undo: () => effects.push("refund") });
          if (hasBug) throw new TypeError("A typo");
          await step("ship", () => void effects.push("ship"));
        } finally {
          await shield(() => step("clean", () => void effects.push("clean")));
        }
      });
      entities.host(Orders);
      return entities.at(Orders, "17");
    }
    await releases.deploy(async (entities) => {
      await hostOrder(entities, { hasBug: true }).start();
      await releases.advance(MINUTE);
    });
    await releases.deploy(async (entities) => {
      const order = hostOrder(entities, { hasBug: repair.includes("old code") });
      async function stateAfter(call: Promise<unknown>): Promise<string> {
        await call;
        await releases.advance(MINUTE);
        return (await order.status()).kind;
      }
      assertEquals(await stateAfter(order.retry()), "held");
      if (repair === "a fork") {
        await order.terminate("It is forked");
        await stateAfter(order.fork("17b", { from: "clean" }));
        assertEquals(effects, ["charge", "clean", "ship", "clean"]);
        return;
      }
      if (repair.includes("two cancels")) assertEquals(await stateAfter(order.cancel()), "held");
      assertEquals(await stateAfter(order.cancel()), "undone");
      assertEquals(effects, ["charge", "clean", "refund"]);
    });
  });
}

test("start() runs a key again, with a new idempotency key, once keep has deleted its job", async () => {
  const releases = new Releases();
  const keys = new Set<string>();
  const starts: boolean[] = [];
  const Mails = workflow("mail", (_: void, { step }) => step("send", (ctx) => void keys.add(ctx.idempotencyKey)));
  await releases.deploy(async (entities) => {
    entities.host(Mails, { keep: HOUR });
    for (const pauseMs of [59 * MINUTE, 2 * MINUTE, MINUTE]) {
      starts.push(await entities.at(Mails, "welcome-ada").start());
      await releases.advance(pauseMs);
    }
  });
  assertEquals({ starts, keys: keys.size }, { starts: [true, false, true], keys: 2 });
});

test("a retry with an idempotency key gets the first Rejection, and is rejected if its content differs", async () => {
  class Purse extends DurableMethodActor<{ cents: number }> {
    add({ cents }: { cents: number; at?: number }): number {
      if (this.state.cents + cents < 0) throw new Rejection("Not enough money");
      this.state.cents += cents;
      return this.state.cents;
    }
  }
  const Purses = entity<Purse>("purse");
  await new Releases().deploy(async (entities) => {
    entities.host(Purses, () => new Purse({ cents: 0 }));
    const once = (idempotencyKey: string) => ask(entities.at(Purses, "ada", { idempotencyKey }));
    await assertRejects(() => once("order").add({ cents: -4 }), Rejection, "Not enough money");
    assertEquals(await once("deposit").add({ cents: 10, at: 1 }), 10);
    await assertRejects(() => once("deposit").add({ cents: 10, at: 2 }), Rejection);
    assertEquals(await once("deposit").add({ cents: 10, at: 1 }), 10);
    await assertRejects(() => once("order").add({ cents: -4 }), Rejection, "Not enough money");
    assertEquals(await once("next order").add({ cents: -4 }), 6);
  });
});

test("a cancel during a retry leaves an order refunded and shipped, unless the step is undone or aborted", async () => {
  async function effectsWith(remedy: "none" | "undo" | "abort"): Promise<string[]> {
    const releases = new Releases();
    const effects: string[] = [];
    async function ship({ attempt, signal }: StepContext): Promise<void> {
      if (attempt === 1) throw new Error("Status 503");
      await releases.work(5_000);
      signal.throwIfAborted();
      effects.push("ship");
    }
    const options = { none: {}, undo: { undo: () => effects.push("recall") }, abort: { abortOnCancel: true } };
    const Orders = workflow("order", async (_: void, { step }) => {
      await step("charge", () => {}, { undo: () => effects.push("refund") });
      await step("ship", ship, options[remedy]);
    });
    await releases.deploy(async (entities) => {
      entities.host(Orders);
      await entities.at(Orders, "17").start();
      await releases.advance(3_000);
      await entities.at(Orders, "17").cancel();
      await releases.advance(MINUTE);
    });
    return effects;
  }
  assertEquals(await effectsWith("none"), ["refund", "ship"]);
  assertEquals(await effectsWith("undo"), ["refund", "ship", "recall"]);
  assertEquals(await effectsWith("abort"), ["refund"]);
});

test("a workflow's ask() waits until the workflow ends, unless it has a timeout", async () => {
  const releases = new Releases();
  const Trials = workflow("trial", (_: void, { sleep }: WorkflowContext<void, { type: "extend" }>) => sleep(DAY));
  await releases.deploy(async (entities) => {
    entities.host(Trials);
    const trial = entities.at(Trials, "ada");
    await trial.start();
    const askedAt = releases.now();
    const waitedMs = () => releases.now() - askedAt;
    const plain = assertRejects(() => trial.ask({ type: "extend" }), Rejection).then(waitedMs);
    const timed = assertRejects(() => trial.ask({ type: "extend" }, { timeout: MINUTE }), AskTimeoutError)
      .then(waitedMs);
    await releases.advance(DAY + MINUTE);
    assertEquals({ plain: await plain, timed: await timed }, { plain: DAY, timed: MINUTE });
  });
});

test("a new field reaches a stored nested object, but not the items of an array, a Map or a dictionary", async () => {
  type Line = { cents: number; count?: number };
  type State = { nested: Line; array: Line[]; map: Map<string, Line>; dictionary: Record<string, Line> };
  class Cart extends DurableMethodActor<State> {
    add({ cents }: Line): void {
      this.state.array.push({ cents });
      this.state.map.set("tea", { cents });
      this.state.dictionary["tea"] = { cents };
    }
    lines(): Record<keyof State, Line | undefined> {
      const { nested, array, map, dictionary } = this.state;
      return { nested, array: array.at(-1), map: map.get("tea"), dictionary: dictionary["tea"] };
    }
  }
  const Carts = entity<Cart>("cart");
  function hostCart(entities: Entities, line: () => Line) {
    const state = () => ({ nested: line(), array: [line()], map: new Map([["bag", line()]]), dictionary: {} });
    entities.host(Carts, () => new Cart(state()));
    return ask(entities.at(Carts, "ada"));
  }
  const releases = new Releases();
  await releases.deploy((entities) => hostCart(entities, () => ({ cents: 0 })).add({ cents: 4 }));
  assertEquals(await releases.deploy((entities) => hostCart(entities, () => ({ cents: 0, count: 1 })).lines()), {
    nested: { cents: 0, count: 1 },
    array: { cents: 4 },
    map: { cents: 4 },
    dictionary: { cents: 4 },
  });
});

test("an attempt that throws does not abort its signal, so the rest of its work overlaps the retries", async () => {
  const releases = new Releases();
  const uploads = new Set<AbortSignal>();
  async function upload(signal: AbortSignal): Promise<void> {
    uploads.add(signal);
    await releases.work(MINUTE);
    uploads.delete(signal);
  }
  const publish = ({ signal }: StepContext) => Promise.all([upload(signal), Promise.reject(new Error("Status 503"))]);
  const Videos = workflow("video", (_: void, { step }) => step("publish", publish));
  await releases.deploy(async (entities) => {
    entities.host(Videos);
    await entities.at(Videos, "17").start();
    await releases.advance(5_000);
    assertEquals([...uploads].map(({ aborted }) => aborted), [false, false, false]);
  });
});

test("service/: a transfer that is cancelled during its deposit leaves the money with the payer alone", async () => {
  const releases = new Releases();
  await releases.deploy(async (entities) => {
    hostWallets(entities, "web");
    entities.host(Transfers, { steps: { around: (_, run) => releases.work(1_000).then(run) } });
    const walletOf = (key: string) => ask(entities.at(Wallets, key));
    for (const key of ["ada", "bob"]) await walletOf(key).open();
    await walletOf("ada").deposit({ cents: 900 });
    await entities.at(Transfers, "rent").start({ from: "ada", to: "bob", cents: 900, delayMs: 0 });
    await releases.advance(2_500);
    assertEquals((await entities.at(Transfers, "rent").status()).step, "deposit");
    await entities.at(Transfers, "rent").cancel();
    await releases.advance(MINUTE);
    assertEquals({ ada: await walletOf("ada").balance(), bob: await walletOf("bob").balance() }, { ada: 900, bob: 0 });
  });
});

test("tenants/: a payment that is cancelled while the payee's store is away changes no balance", async () => {
  const releases = new Releases();
  await releases.deploy(async (entities) => {
    const backAt = releases.now() + MINUTE;
    hostPayments(entities, () => {
      if (releases.now() < backAt) throw new Error("The store is not open");
      return entities;
    });
    const balanceOf = (key: string) => ask(entities.at(Accounts, key)).balance();
    await entities.at(Payments, "ada/1").start({ from: "ada", to: "bob", cents: 900 });
    await releases.advance(10_000);
    assertEquals(await balanceOf("ada"), -900);
    await entities.at(Payments, "ada/1").cancel();
    await releases.advance(3 * MINUTE);
    assertEquals({ ada: await balanceOf("ada"), bob: await balanceOf("bob") }, { ada: 0, bob: 0 });
  });
});
