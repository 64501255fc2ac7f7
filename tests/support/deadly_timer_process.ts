// A service with an order and a timer that kills its process. It takes a store, and "first", "again" or "fixed".

import { type DurableContextOf, DurableMethodActor, Entities, entity, workflow } from "@cinema/cinema/durable";
import { delay } from "@std/async";

const [place, life] = Deno.args;
let isFixed = life === "fixed";

class Preview extends DurableMethodActor<{ renders: number }> {
  upload(_: unknown, ctx: DurableContextOf<Preview>): void {
    ctx.runLater(0, { type: "render" });
  }
  render(): void {
    if (!isFixed) Deno.kill(Deno.pid, "SIGKILL");
    this.state.renders++;
  }
  count(): number {
    return this.state.renders;
  }
}
const Previews = entity<Preview>("preview");

/** Stands for work that takes longer than a process lives while the timer is not postponed. */
async function ship(): Promise<string> {
  while (!isFixed && entities.troubles().next().done) await delay(10);
  return "shipped";
}
const Orders = workflow("order", (_: void, { step }) => step("ship", ship));

await using entities = await Entities.open(place!);
entities.host(Orders);
entities.host(Previews, () => new Preview({ renders: 0 }));
const preview = entities.at(Previews, "broken.pdf");
if (life === "first") {
  await entities.at(Orders, "17").start();
  await preview.send({ type: "upload" });
}
const order = await entities.at(Orders, "17").result({ timeout: Infinity });
isFixed = true;
const renders = await preview.send({ type: "count" }).catch(async () => {
  // A slow machine has needed one of the longer waits, which hold the actor.
  for (const { id } of entities.troubles()) await entities.inspect(Previews, "broken.pdf").retry(id!);
  return await preview.send({ type: "count" });
});
console.log(JSON.stringify({ order, renders }));
