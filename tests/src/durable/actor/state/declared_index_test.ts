import { assertEquals, assertStringIncludes, assertThrows } from "@std/assert";
import { ask } from "../../../../../mod.ts";
import { DeclaredIndex } from "../../../../../src/durable/actor/state/declared_index.ts";
import { DurableMethodActor, Entities, entity } from "../../../../../src/durable/mod.ts";

class Invoice extends DurableMethodActor<{ due: Temporal.Instant | null }> {
  issue({ year }: { year: string }): void {
    this.state.due = Temporal.Instant.from(`${year}-01-01T00:00Z`);
  }
}
const Invoices = entity<Invoice>("invoice");

Deno.test("an index path through a class getter indexes the getter's value", async () => {
  for (const due of [null, new Temporal.Instant(0n)]) {
    await using entities = await Entities.open();
    entities.host(Invoices, () => new Invoice({ due }), { indexes: { byDue: ["due.epochMilliseconds"] } });
    for (const year of ["2099", "2020"]) await ask(entities.at(Invoices, year)).issue({ year });
    const overdue = entities.list(Invoices, { index: "byDue", before: [Date.UTC(2030)] });
    assertEquals(await Array.fromAsync(overdue, ({ fields }) => fields), [{ "due.epochMilliseconds": Date.UTC(2020) }]);
  }
});

Deno.test("an index treats a throwing getter as invalid, and members of Object.prototype as absent", () => {
  class Price {
    get cents(): number {
      throw new Error("No currency");
    }
  }
  const index = new DeclaredIndex("cart", ["a", ["price.cents", "price.constructor"]], { price: null });
  assertEquals(index.valuesIn({ price: {} }), [null, null]);
  const entry = index.entryOf("key", index.valuesIn({ price: new Price() }));
  assertStringIncludes(`${entry}`, "but is a getter that throws: No currency");
  assertThrows(() => new DeclaredIndex("price", ["a", ["cents"]], new Price()), TypeError, "not absent or a getter");
});

Deno.test("an index is refused if its path leads into a string or a number", () => {
  for (const field of ["name.length", "total.cents"]) {
    const declare = () => new DeclaredIndex("cart", ["a", [field]], { name: "", total: 0 });
    assertThrows(declare, TypeError, `the initial state has no field "${field}"`);
  }
});
