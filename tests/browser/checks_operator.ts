/**
 * What an operator needs when something has gone wrong: what was before, why, and on which node.
 * @module
 */

import { assert, assertEquals, assertMatch } from "@std/assert";
import { ActorSystem, type Message } from "@cinema/cinema";
import { DurableActor, Entities, entity, MemoryStore } from "@cinema/cinema/durable";
import { observer } from "@cinema/cinema/observer";
import { Worker } from "./actors.ts";
import type { Check } from "./check.ts";
import { show } from "./checks_sight.ts";
import { contrastProblems } from "./contrast.ts";
import { sampleStates } from "./sample.ts";

const PHONE = { viewport: { width: 360, height: 640 }, hasTouch: true, isMobile: true };

interface Visit extends Message {
  readonly type: "visit";
}
const Counters = entity<Visit>("counter");
class Counter extends DurableActor<Visit, { visits: number }> {
  visit(): void {
    this.state.visits++;
  }
}

/** Checks that the page shows a failure's history, cause and node. */
export const OPERATOR_CHECKS: readonly Check[] = [
  {
    name: "the sparklines show two minutes of history when the page opens",
    async run(world) {
      const json = sampleStates().map(({ at, system }) => ({ ...system, at, nodesUp: null, queued: 777 }));
      await world.page.route("**/history", (route) => route.fulfill({ json }));
      const queued = (await world.look()).locator(".figure", { hasText: "peak 777 in 2 min" });
      assertEquals((await queued.locator(".spark-line").getAttribute("d"))!.split("L").length, 120);
    },
  },
  {
    name: "failures with one cause are one row, and a button shows them one by one",
    async run(world) {
      for (const n of [1, 2, 3]) await world.spawn(`order-${n}`).doSend({ type: "fail", text: `No order ${n}` });
      const panel = (await world.look()).getByRole("region", { name: "Actor failures", exact: true });
      assertMatch(await panel.locator("tbody tr").innerText(), /order-3\s+Error: No order 3\s+3$/);
      await panel.getByRole("button", { name: "By cause" }).click();
      assertEquals(await panel.locator("tbody tr").count(), 3);
    },
  },
  {
    name: "on a phone the details come up in the window, and do not cover the row that was tapped",
    context: PHONE,
    async run(world) {
      for (let n = 0; n < 40; n++) world.spawn(`actor-${n}`);
      const page = await world.look("spawned");
      for (const id of ["/actor-0", "/actor-12", "/actor-39"]) {
        await world.row(id).tap();
        const [row, details] = [(await world.row(id).boundingBox())!, (await page.locator("#details").boundingBox())!];
        assert(row.y >= 0 && row.y + row.height <= details.y + 1, `the row of ${id} is hidden`);
        assert(details.y + details.height <= PHONE.viewport.height + 1, `the details of ${id} are out of sight`);
        await page.getByRole("button", { name: "Close the details" }).tap();
      }
    },
  },
  {
    name: "a mailbox with blocked senders shows a full bar, even on a phone or below capacity",
    async run(world) {
      const state = sampleStates().at(-1)!;
      const full = { ...state.actors[1]!, queued: 40, used: 40, capacity: 64, waiting: 183 };
      await show(world, { ...state, actors: [full] });
      const widthOf = async (part: string) => (await world.row(full.id).locator(part).boundingBox())!.width;
      for (const width of [1280, 360]) {
        await world.page.setViewportSize({ width, height: 1_600 });
        assertEquals(await widthOf(".meter-fill"), await widthOf(".c-mailbox"));
        assert(await world.row(full.id).locator(".meter-fill").isVisible());
      }
      assertEquals(await contrastProblems(world.page), []);
    },
  },
  {
    name: "clicking a node shows its actors, which stay listed with its shards when it goes down",
    hasCluster: true,
    async run(world) {
      const [first, , third] = world.cluster!.nodes;
      const store = new MemoryStore();
      await using system = new ActorSystem();
      using _observer = observer(system, { cluster: third });
      system.spawn(() => new Worker(), { name: "far" });
      third!.registerActor("printer", "Printer");
      await using here = await Entities.open(world.system, { store, node: first });
      await using there = await Entities.open(system, { store, node: third });
      for (const entities of [here, there]) entities.host(Counters, () => new Counter({ visits: 0 }));
      for (let n = 0; n < 30; n++) await there.at(Counters, `${n}`).send({ type: "visit" });

      const page = await world.look();
      await page.locator(".members").getByRole("link", { name: "node-2" }).click();
      await page.locator("#other-node", { hasText: "node-2 has no observer" }).waitFor();
      await page.locator(".node", { hasText: "node-3" }).locator("use").click();
      await page.locator("h1", { hasText: "node-3" }).waitFor();
      await page.locator("#order").selectOption("spawned");
      await world.row("/far").waitFor();

      world.cluster!.cutAfter(0);
      await page.locator("#other-node", { hasText: "node-3 is down. Its actors and metrics are from" }).waitFor();
      await page.locator(".entries tr", { hasText: /printer.*node-3.*lost/ }).waitFor();
      const nameStyle = await page.locator(".entries tbody th").first().evaluate((cell) =>
        getComputedStyle(cell).whiteSpace
      );
      assertEquals(nameStyle, "normal", "A long name wraps, because a phone would cut its end");
      await world.row("/far").waitFor();
      for (const theme of ["Light", "Dark"]) {
        await page.getByRole("radio", { name: theme }).check();
        assertEquals(await contrastProblems(page), [], theme);
      }
      await page.locator(".shares tr", { hasText: /node-3.*\d+ down/ }).waitFor();
      await there.close();
      await page.locator(".moves tr", { hasText: /node-3.*node-1/ }).first().waitFor();
      await page.locator(".shares tr", { hasText: "node-3" }).waitFor({ state: "detached" });
      await page.getByRole("link", { name: "Back to node-1" }).click();
      await page.locator("h1", { hasText: "World" }).waitFor();
    },
  },
];
