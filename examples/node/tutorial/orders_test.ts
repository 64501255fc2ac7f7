import { ask } from "@cinema/cinema";
import { killEverywhere } from "@cinema/cinema/testing";
import { equal, rejects } from "node:assert/strict";
import { test } from "node:test";
import { hostShop, Orders } from "./orders.ts";
import { Stocks } from "./stock.ts";

test("only a paid order takes tea, wherever the shop is killed", async () => {
  await killEverywhere({
    run: async (entities) => { // runs again after each kill
      hostShop(entities);
      await ask(entities.at(Stocks, "tea", { idempotencyKey: "delivery" })).add({ count: 10 });
      const paid = entities.at(Orders, "paid");
      const declined = entities.at(Orders, "declined");
      await paid.start(2);
      await declined.start(6);
      await paid.result();
      await rejects(declined.result(), /declined/);
      equal(await ask(entities.at(Stocks, "tea")).left(), 8);
    },
  });
});
