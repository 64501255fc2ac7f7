// The warning is given once for a process, so each case has a process of its own.

import { assertEquals, assertMatch } from "@std/assert";
import { needs } from "../../support/permissions.ts";
import { runProgram } from "../../support/program.ts";

needs("read", "run");

const HANDLERS: Readonly<Record<string, string>> = {
  "a plain reply": "return { page: listOf(2) }",
  "a reply with a date": "return [new Date(), listOf(2)]",
  "a long list in a state": "this.state.value = listOf(100)",
  "a list within a large state": 'this.state.value = { text: "x".repeat(100_000), page: listOf(2) }',
};

for (const [name, body] of Object.entries(HANDLERS)) {
  Deno.test(`an extra property on an array causes one warning in ${name}`, async () => {
    const { code, stderr } = await runProgram(
      "--no-check",
      "--config=deno.json",
      "--allow-read",
      `data:text/javascript,${encodeURIComponent(programWith(body))}`,
    );
    assertEquals(code, 0, stderr);
    assertMatch(stderr, /^[^\n]*loses its named fields, such as total\b[^\n]*\n$/);
  });
}

function programWith(body: string): string {
  return `
    import { DurableMethodActor, Entities, entity, MemoryStore } from "${
      import.meta.resolve("@cinema/cinema/durable")
    }";
    import { ActorSystem } from "${import.meta.resolve("@cinema/cinema")}";
    const listOf = (length) => Object.assign(Array(length).fill(1), { total: 7 });
    class Pager extends DurableMethodActor { page() { ${body} } }
    const Pagers = entity("pager");
    await using system = new ActorSystem();
    await using entities = await Entities.open(system, { store: new MemoryStore({ forgets: false }) });
    entities.host(Pagers, () => new Pager({ value: null }));
    for (let n = 0; n < 2; n++) await entities.at(Pagers, "a").send({ type: "page" });`;
}
