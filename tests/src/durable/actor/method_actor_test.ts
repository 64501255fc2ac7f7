import { assertEquals } from "@std/assert";
import { ask } from "../../../../mod.ts";
import { DurableMethodActor, Entities, entity } from "../../../../src/durable/mod.ts";

Deno.test("a handler may have the same name as an internal method, such as receive", async () => {
  class Form extends DurableMethodActor<{ calls: number }> {
    receive(): number {
      return ++this.state.calls;
    }
    resetFields(): number {
      return ++this.state.calls;
    }
  }
  const Forms = entity<Form>("form");
  await using entities = await Entities.open();
  entities.host(Forms, () => new Form({ calls: 0 }));
  const form = ask(entities.at(Forms, "a"));
  assertEquals([await form.receive(), await form.resetFields()], [1, 2]);
});
