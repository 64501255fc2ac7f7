import { assertEquals, assertLess } from "@std/assert";
import { Simulation } from "../../../src/testing/mod.ts";
import { startNode } from "../../remote/stage.ts";
import { Desk, DeskProtocol, Gates } from "../../support/desk.ts";
import { test } from "../../support/pure.ts";
import { recordAll } from "../../support/record.ts";

test("a firewall that forgets every connection makes no node suspect, and asks work again within 5 s", async () => {
  for (let seed = 1; seed <= 5; seed++) {
    const sim = new Simulation({ seed });
    const a = await startNode(sim, "a");
    const b = await startNode(sim, "b");
    const c = await startNode(sim, "c");
    c.node.register("desk", c.system.spawn(() => new Desk([], new Gates())), DeskProtocol);
    await sim.advance(3_000);
    const desk = a.client.remoteAddr("desk", DeskProtocol);
    const isAnswered = () => sim.run(desk.send({ type: "echo", text: "" }).then(() => true, () => false));
    assertEquals(await isAnswered(), true);
    const events = [a, b, c].map(({ node }) => recordAll(node.events));

    sim.forgetConnections(sim.running, sim.running);
    const forgottenAt = sim.now;
    // The first asks are lost with their connection.
    while (!await isAnswered()) assertLess(sim.now - forgottenAt, 5_000, `seed ${seed}`);
    await sim.advance(5_000);
    assertEquals(events.flat(), [], `seed ${seed}`);
  }
});
