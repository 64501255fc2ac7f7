// The recipes of the manual on an ordinary day. `bad_days_test.ts` has their outages, bursts and mass cancels.

import { randomBytes } from "node:crypto";
import { assertEquals, assertRejects } from "@std/assert";
import { Keyring } from "../../examples/encryption/keyring.ts";
import { hostQuotas, takeQuota } from "../../examples/quota/quota.ts";
import { type ContextOf, MethodActor, Rejection } from "../../mod.ts";
import { workflow } from "../../src/durable/mod.ts";
import { isLong } from "../support/long.ts";
import { needs } from "../support/permissions.ts";
import { blockOf, recipeTest } from "./recipes.ts";

needs("read");

recipeTest("the state machine rejects the messages that do not fit its state", async ({ run }) => {
  const order = await run(await blockOf("recipes/actors", "class Order"), "ask(system.spawn(() => new Order()))");
  await assertRejects(() => order.ship(), Rejection, "The order is open");
  await order.pay({ cents: 900 });
  assertEquals(await order.ship(), 900);
  await assertRejects(() => order.pay({ cents: 900 }), Rejection, "The order is shipped");
});

recipeTest("scatter-gather returns the quotes that arrive in time", async ({ run, clock, system }) => {
  const quotes = await run(await blockOf("recipes/actors", "function quotes"), "quotes");
  const suppliers = [20, 900, 400].map((ms) => {
    class Supplier extends MethodActor {
      async quote(_: object, ctx: ContextOf<Supplier>): Promise<number> {
        await ctx.sleep(ms);
        return ms;
      }
    }
    return system.spawn(() => new Supplier());
  });
  const gathered = quotes(suppliers, "tea");
  await clock.advance(1_000);
  assertEquals(await gathered, [20, 400]);
});

recipeTest("a second sign-up with the same e-mail address is rejected", async ({ run, entities }) => {
  const code = await blockOf("recipes/durable_actors", "class Address");
  const hosting = "entities.host(Addresses, () => new Address({ user: null })); entities.host(SignUps);";
  await run(code + hosting, "undefined", { console: { log() {} } });
  async function signUp(user: string, email: string): Promise<void> {
    const address = entities.at(workflow<string>("sign-up"), user);
    await address.start(email);
    await address.result();
  }
  await signUp("user-1", "ada@example.com");
  await assertRejects(() => signUp("user-2", "Ada@example.com"), Rejection, "taken");
});

recipeTest("the approval accepts each action only at its stage", async ({ run }) => {
  const [act, order] = await run(
    await blockOf("recipes/workflows", "function arrives"),
    '[act, entities.at(Orders, "17")]',
  );
  await order.start();
  assertEquals((await act("18", { type: "approve" })).status, 404);
  for (const [type, status] of [["refund", 409], ["approve", 200], ["approve", 409], ["refund", 200]]) {
    assertEquals((await act("17", { type })).status, status);
  }
  assertEquals(await order.result(), "refunded");
});

recipeTest("a cancelled review sends its mail, and then unlocks", async ({ run, clock }) => {
  const code = `${await blockOf("workflows/races_and_clean_up", "Reviews")} entities.host(Reviews);`;
  const log: string[] = [];
  const review = await run(code, 'entities.at(Reviews, "17")', {
    lock: (owner: string) => log.push(`locked by ${owner}`),
    unlock: (owner: string) => log.push(`unlocked by ${owner}`),
    mail: (text: string) => log.push(text),
  });
  await review.start();
  await clock.advance(1_000);
  await review.cancel("Withdrawn");
  await assertRejects(() => review.result(), Rejection, "Withdrawn");
  const id = (await review.history()).entries[0].result;
  assertEquals(log, [`locked by ${id}`, "The review is over", `unlocked by ${id}`]);
});

recipeTest("the manual's encrypted payout returns a receipt under the current key", async ({ run }) => {
  const [FIRST_KEY, SECOND_KEY] = [1, 2].map(() => randomBytes(32).toString("hex"));
  const scope = { Keyring, FIRST_KEY, SECOND_KEY, pay: (account: string) => `Paid to ${account}` };
  const code = await blockOf("recipes/workflows", "Keyring");
  const receipt = await run(code, 'entities.at(Payouts, "17").result()', scope);
  assertEquals(new Keyring({ second: SECOND_KEY! }, "second").decrypt(receipt), "Paid to 1234-5678");
});

recipeTest("the manual's step waits a day for a daily quota without using a try", async ({ run, clock, entities }) => {
  const [hosting, body] = (await blockOf("recipes/workflows", "takeQuota")).split("\n\n");
  const code = `${hosting}
    entities.host(workflow("summary", async (tokens, { step }) => { ${body} }), { steps: { tries: 1 } });`;
  const hours: number[] = [];
  const summarize = () => hours.push(Math.floor(clock.now() / 3_600_000));
  await run(code, "undefined", { hostQuotas, takeQuota, summarize, text: "" });
  const jobs = ["a", "b"].map((key) => entities.at(workflow<number>("summary"), key));
  for (const job of jobs) await job.start(1_500_000);
  await clock.advance((isLong ? 25 : 1.1) * 3_600_000);
  assertEquals([hours, (await jobs[1]!.status()).kind], isLong ? [[0, 24], "done"] : [[0], "running"]);
  await jobs[1]!.cancel();
  await clock.settle();
});
