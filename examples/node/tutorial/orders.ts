import { ask, Rejection } from "@cinema/cinema";
import { type Entities, workflow } from "@cinema/cinema/durable";
import { Stock, Stocks } from "./stock.ts";

export const Orders = workflow("order", async (count: number, { step, sleep, show }) => {
  await step("reserve", ({ at }) => ask(at(Stocks, "tea")).take({ count }), {
    undo: (_, { at }) => ask(at(Stocks, "tea")).add({ count }),
  });
  await step("charge", () => {
    if (count > 5) throw new Rejection("The card was declined"); // in place of a real bank
    console.log(`Charged ${count * 4} euros`);
  }, { undo: () => console.log(`Refunded ${count * 4} euros`) });
  show("Packing");
  await sleep(2_000);
  await step("ship", () => {
    if (count === 3) throw new Error("The label printer is jammed"); // you will repair this later
    console.log("Shipped");
  }, { irreversible: true }); // from here on, the order cannot be cancelled
  show("On its way");
  return "Your parcel is on its way";
});

export function hostShop(entities: Entities): void {
  entities.host(Stocks, () => new Stock({ left: 0 }));
  entities.host(Orders);
}
