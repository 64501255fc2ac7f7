import { assertEquals, assertRejects, assertStringIncludes } from "@std/assert";
import { ask, AskTimeoutError, MethodActor } from "@cinema/cinema";
import { entity, MemoryStore } from "@cinema/cinema/durable";
import { test } from "../../../support/pure.ts";
import { senderAndHost } from "./sender_and_host.ts";

class Door extends MethodActor {
  knock(): void {}
}
const Doors = entity<Door>("door");

test("the timeout of an ask to a silent node names the store only if there is one", async () => {
  for (const store of [undefined, new MemoryStore()]) {
    const { sim, sender, host } = await senderAndHost(store);
    host.hostInMemory(Doors, () => new Door());
    await sim.advance(2_000);
    sim.pause("host", 2_000);
    const knock = () => sim.run(ask(sender.at(Doors, "front")).knock({}, { timeout: 500 }));
    const { message } = await assertRejects(knock, AskTimeoutError);
    assertStringIncludes(message, "The node host does not answer");
    assertEquals(message.includes("the store"), store !== undefined);
  }
});
