// Repairs and upgrades of the two examples that move money, as their READMEs describe them, in virtual time.

import { ActorSystem, ask, Rejection } from "@cinema/cinema";
import { DurableMethodActor, Entities, entity, type StepContext, workflow } from "@cinema/cinema/durable";
import { ManualClock } from "@cinema/cinema/testing";
import { assertEquals, assertRejects } from "@std/assert";
import { api } from "../../../examples/service/api.ts";
import { hostWallets, type Transfer, Transfers, Wallets } from "../../../examples/service/wallets.ts";
import { Accounts, hostPayments, type Payment, Payments } from "../../../examples/tenants/payments.ts";
import { AuditedStore } from "../../support/audited.ts";
import { test } from "../../support/pure.ts";
import { recordLog } from "../../support/recorded_log.ts";

const MINUTE = 60_000;
const RENT: Transfer = { from: "ada", to: "bob", cents: 300, delayMs: 0 };

/** A clock and a store, which one release after another uses. */
class Releases extends ManualClock {
  readonly #store = new AuditedStore();

  async deploy(act: (entities: Entities) => Promise<void>): Promise<void> {
    using _log = recordLog();
    await using system = new ActorSystem({ clock: this });
    await using entities = await Entities.open(system, { store: this.#store });
    await act(entities);
  }
}

const wallet = (entities: Entities, key: string) => ask(entities.at(Wallets, key));
const loseReply = (): never => {
  throw new Error("The reply was lost");
};

async function openWallets(entities: Entities): Promise<void> {
  hostWallets(entities, "web");
  for (const key of ["ada", "bob"]) await wallet(entities, key).open();
  await wallet(entities, "ada").deposit({ cents: 1_000 });
}

/** Starts a transfer whose steps each end a second after their effect. */
async function startSlowly(entities: Entities, clock: ManualClock): Promise<void> {
  await openWallets(entities);
  const pause = () => new Promise<void>((resolve) => clock.schedule(1_000, resolve));
  entities.host(Transfers, { steps: { around: (_, run) => Promise.resolve(run()).finally(pause) } });
  await entities.at(Transfers, "rent").start(RENT);
}

async function reverse(entities: Entities, key: string, step: string): Promise<void> {
  const { entries } = (await entities.at(Transfers, "rent").history())!;
  await wallet(entities, key).reverse({ id: `${entries.find(({ name }) => name === "id")!.result} ${step}` });
}

async function outcomeOfRent(entities: Entities): Promise<object> {
  const { status } = await (await api(entities)(new Request("http://web/transfers/rent"))).json();
  return { status, ada: await wallet(entities, "ada").balance(), bob: await wallet(entities, "bob").balance() };
}

async function outcomeOfPayment(entities: Entities): Promise<object> {
  const balanceOf = (key: string) => ask(entities.at(Accounts, key)).balance();
  const { kind } = await entities.at(Payments, "ada/1").status();
  return { status: kind, ada: await balanceOf("ada"), bob: await balanceOf("bob") };
}

test("service/: a held transfer is undone by reversing its deposit and skipping that undo", async () => {
  const releases = new Releases();
  await releases.deploy(async (entities) => {
    await startSlowly(entities, releases);
    await releases.advance(2_500);
    await wallet(entities, "bob").withdraw({ cents: 300 });
    await entities.at(Transfers, "rent").cancel();
    await releases.advance(MINUTE);
    assertEquals(await outcomeOfRent(entities), { status: "held", ada: 700, bob: 0 });
    await assertRejects(() => reverse(entities, "bob", "deposit"), Rejection, "not enough money");

    await wallet(entities, "bob").deposit({ cents: 300 });
    await reverse(entities, "bob", "deposit");
    await entities.at(Transfers, "rent").skip("deposit");
    await releases.advance(MINUTE);
    assertEquals(await outcomeOfRent(entities), { status: "undone", ada: 1_000, bob: 0 });
  });
});

for (const { step, ms, bob } of [{ step: "withdraw", ms: 1_500, bob: 0 }, { step: "deposit", ms: 2_500, bob: 300 }]) {
  test(`service/: a transfer that is terminated at "${step}" says so, and reversing refunds it once`, async () => {
    const releases = new Releases();
    await releases.deploy(async (entities) => {
      await startSlowly(entities, releases);
      await releases.advance(ms);
      await entities.at(Transfers, "rent").terminate();
      await releases.advance(MINUTE);
      assertEquals(await outcomeOfRent(entities), { status: "terminated", ada: 700, bob });
      for (let n = 0; n < 2; n++) {
        await reverse(entities, "bob", "deposit");
        await reverse(entities, "ada", "withdraw");
        assertEquals(await outcomeOfRent(entities), { status: "terminated", ada: 1_000, bob: 0 });
      }
      await entities.at(Transfers, "rent").rerun();
      await releases.advance(MINUTE);
      assertEquals(await outcomeOfRent(entities), { status: "done", ada: 700, bob: 300 });
    });
  });
}

const OLD_ENDINGS = {
  "no repair": { status: "done", ada: 700, bob: 300 },
  "a cancel": { status: "undone", ada: 1_000, bob: 0 },
  "a cancel and a skip": { status: "held", ada: 700, bob: 300 },
};

for (const [repair, outcome] of Object.entries(OLD_ENDINGS)) {
  test(`service/: a transfer from before the entries is ${outcome.status} after ${repair}`, async () => {
    const releases = new Releases();
    await releases.deploy(async (entities) => {
      await openWallets(entities);
      entities.host(workflow("transfer", async ({ from, to, cents }: Transfer, { step }) => {
        await step("withdraw", ({ at }) => ask(at(Wallets, from)).withdraw({ cents }), { undo: loseReply });
        await step("deposit", ({ at }) => ask(at(Wallets, to)).deposit({ cents }).then(loseReply), { undo: loseReply });
      }));
      const transfer = entities.at(Transfers, "rent");
      await transfer.start(RENT);
      await releases.advance(500);
      if (repair.includes("cancel")) await transfer.cancel();
      if (repair.includes("skip")) await transfer.skip("deposit");
    });
    await releases.deploy(async (entities) => {
      hostWallets(entities);
      await releases.advance(MINUTE);
      assertEquals(await outcomeOfRent(entities), outcome);
    });
  });
}

test("service/: a new transfer waits until its wallets are upgraded", async () => {
  class OldWallet extends DurableMethodActor<{ isOpen: boolean; cents: number }> {
    balance(): number {
      return this.state.cents;
    }
  }
  const releases = new Releases();
  await releases.deploy(openWallets);
  await releases.deploy(async (entities) => {
    entities.host(entity<OldWallet>("wallet"), () => new OldWallet({ isOpen: false, cents: 0 }));
    hostWallets(entities, "worker");
    await entities.at(Transfers, "rent").start(RENT);
    await releases.advance(MINUTE);
    assertEquals(await outcomeOfRent(entities), { status: "running", ada: 1_000, bob: 0 });
  });
  await releases.deploy(async (entities) => {
    hostWallets(entities);
    await releases.advance(2 * MINUTE);
    assertEquals(await outcomeOfRent(entities), { status: "done", ada: 700, bob: 300 });
  });
});

test("tenants/: a payment from before the entries moves its money once", async () => {
  const releases = new Releases();
  await releases.deploy(async (entities) => {
    const hostAccounts = (kind: typeof Accounts, create: never) => kind === Accounts && entities.host(kind, create);
    hostPayments({ host: hostAccounts } as unknown as Entities, () => entities);
    entities.host(workflow("payment", async ({ from, to, cents }: Payment, { step }) => {
      await step("debit", ({ at }) => ask(at(Accounts, from)).add({ cents: -cents }), { undo: loseReply });
      const payee = ({ idempotencyKey }: StepContext) => ask(entities.at(Accounts, to, { idempotencyKey }));
      await step("credit", (ctx) => payee(ctx).add({ cents }).then(loseReply), { undo: loseReply });
    }));
    await entities.at(Payments, "ada/1").start(RENT);
    await releases.advance(500);
  });
  await releases.deploy(async (entities) => {
    hostPayments(entities, () => entities);
    await releases.advance(MINUTE);
    assertEquals(await outcomeOfPayment(entities), { status: "done", ada: -300, bob: 300 });
  });
});

test("tenants/: a payment that is cancelled and skipped moves no money until its rerun", async () => {
  const releases = new Releases();
  await releases.deploy(async (entities) => {
    let isAway = true;
    hostPayments(entities, () => isAway ? loseReply() : entities);
    const payment = entities.at(Payments, "ada/1");
    await payment.start(RENT);
    await releases.advance(500);
    await payment.cancel();
    await payment.skip("credit");
    isAway = false;
    await releases.advance(MINUTE);
    const late = { id: `${(await payment.history())!.entries[0]!.result} credit`, cents: 300 };
    await assertRejects(() => ask(entities.at(Accounts, "bob")).book(late), Rejection, "reversed");
    assertEquals(await outcomeOfPayment(entities), { status: "undone", ada: 0, bob: 0 });
    await payment.rerun();
    await releases.advance(MINUTE);
    assertEquals(await outcomeOfPayment(entities), { status: "done", ada: -300, bob: 300 });
  });
});
