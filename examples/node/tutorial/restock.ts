import { ask } from "@cinema/cinema";
import { Entities } from "@cinema/cinema/durable";
import { Stock, Stocks } from "./stock.ts";

await using entities = await Entities.open("data/shop.db");
entities.host(Stocks, () => new Stock({ left: 0 })); // the state of a new product

const left = await ask(entities.at(Stocks, "tea")).add({ count: 10 });
console.log(`${left} boxes of tea`);
