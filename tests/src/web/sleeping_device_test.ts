// Old calls that must still be retried. `network_conditions_test.ts` has the one that must not.

import { assertEquals } from "@std/assert";
import { Site } from "./site.ts";

const DAY_MS = 86_400_000;
const SAY = { type: "say", text: "Hi" } as const;

Deno.test("a call with a timeout of a week is retried when the page's clock has advanced by two days", async () => {
  await using site = await Site.open();
  const page = site.page("ada");
  await site.run(page.at("room", "r").send(SAY));
  page.wires[0]!.stall();
  const call = page.at("room", "r").send(SAY, { timeout: 7 * DAY_MS });
  await site.clock.advance(100);
  page.device.skewMs = 2 * DAY_MS;
  page.wires[0]!.cut();
  assertEquals(await site.run(call), 2);
});

Deno.test("a call that was first sent after two days asleep is retried", async () => {
  await using site = await Site.open();
  const page = site.page("ada", { clock: site.clock, down: 1e6, up: 1e6, latencyMs: 100 });
  const call = page.at("room", "r").send(SAY);
  page.device.skewMs = 2 * DAY_MS;
  await site.clock.advance(350); // The reply is in flight.
  page.wires[0]!.cut();
  assertEquals(await site.run(call), 1);
});
