// A shop with a crawl whose history has 100 M characters. It takes a SQLite file, and what to do with it.

import { Entities, workflow } from "../../../../src/durable/mod.ts";

const [path, task] = Deno.args;

const Orders = workflow("order", (_: void, { step }) => step("ship", () => "shipped"));
const Crawls = workflow("crawl", async (_: void, { step }) => {
  for (let page = 0; page < 100; page++) await step("fetch", () => "x".repeat(1_000_000));
  await step("index", () => task === "fill" ? Deno.exit() : new Promise<void>(() => {}));
});

await using entities = await Entities.open(path!);
entities.host(Orders);
if (task !== "serve without crawls") {
  entities.host(Crawls);
  const crawl = entities.at(Crawls, "site");
  if (task === "fill") {
    await crawl.start();
    await crawl.result({ timeout: Infinity });
  } else if (task === "repair") {
    await crawl.terminate("Its history is too large");
    await crawl.delete();
  }
  console.log((await crawl.status()).kind);
}
const order = entities.at(Orders, task!);
await order.start();
console.log(await order.result());
