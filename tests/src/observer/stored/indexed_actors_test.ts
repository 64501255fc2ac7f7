import { assertEquals, assertStringIncludes } from "@std/assert";
import { observer } from "../../../../src/observer/mod.ts";
import { Entities, MemoryStore } from "../../../../src/durable/mod.ts";
import { hostCarts, set } from "../../../src/durable/index/carts.ts";
import { VirtualSystem } from "../../../support/virtual.ts";
import { type Client, client, TOKEN } from "../client.ts";

async function withCarts(options: object, act: (list: Client["ask"]) => Promise<void>): Promise<void> {
  await using system = new VirtualSystem();
  await using entities = await Entities.open(system, { store: new MemoryStore() });
  hostCarts(entities);
  await set(entities, "a", { customer: "17", at: new Date("2026-01-01"), cents: 9 });
  await set(entities, "b", { customer: "17", at: new Date("2026-02-01"), cents: 10 });
  await set(entities, "c", { customer: "null", cents: Infinity });
  using page = observer(system, { clock: system.clock, token: TOKEN, ...options });
  await act((query) => client(page, (promise) => promise).ask(`actors.json?kind=cart&index=${query}`));
}

Deno.test("the observer filters and sorts actors by an index, parsing parameters as the field types", () =>
  withCarts({ data: true }, async (list) => {
    const { body: first } = await list("byCents&reverse=true&limit=1");
    assertEquals(first.actors, [{ key: "c", fields: { "paid.isDone": false, "cents": "Infinity" } }]);
    const expected = {
      [`byCents&reverse=true&after=${first.next}`]: "b,a",
      "byCents&is=false&from=10": "b,c",
      "byCents&is=true&from=10": "",
      "byCustomer&is=17&below=2026-01-15": "a",
      "byCustomer&is=null&is=null": "c",
      "byCustomer&is=null&below=1d": "c",
      "byCustomer&is=null&from=1d": "",
    };
    for (const [query, keys] of Object.entries(expected)) {
      assertEquals(`${(await list(query)).body.actors.map(({ key }: { key: string }) => key)}`, keys, query);
    }
    for (const query of ["is=no", "is=false&from=ten", "is=false&is=9&is=1", "after=x"]) {
      assertEquals((await list(`byCents&${query}`)).status, 400, query);
    }
    assertEquals((await list("other")).status, 404);
  }));

Deno.test("the observer refuses an index query without the data option or with a hidden field", async () => {
  await withCarts({ control: true }, async (list) => assertEquals((await list("byCents")).status, 403));
  for (const hidden of ["paid", "isDone", /cent/]) {
    await withCarts({ data: true, hide: [hidden] }, async (list) => {
      assertStringIncludes((await list("byCents&is=true")).body.error, "is hidden");
      assertEquals((await list("byCustomer")).status, 200);
    });
  }
});
