import { ask } from "@cinema/cinema";
import { Entities } from "@cinema/cinema/durable";
import { hostShop, Orders } from "./orders.ts";
import { Stocks } from "./stock.ts";

await using entities = await Entities.open("data/shop.db");
hostShop(entities);

const [id, count] = process.argv.slice(2);
const order = entities.at(Orders, id);
await order.start(Number(count));
console.log(await order.result().catch((error) => error.message));
console.log(`${await ask(entities.at(Stocks, "tea")).left()} left`);
