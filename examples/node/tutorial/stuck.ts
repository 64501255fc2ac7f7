import { Entities } from "@cinema/cinema/durable";
import { serveObserver } from "@cinema/cinema/observer";
import { hostShop, Orders } from "./orders.ts";

const entities = await Entities.open("data/shop.db"); // without `using`, it stays open
hostShop(entities);
await serveObserver(entities);

const order = entities.at(Orders, "order-4");
await order.start(3);
console.log(await order.result().catch((error) => error.message));
