// A token function that does not answer.

import { assertEquals, assertStringIncludes } from "@std/assert";
import { Site } from "./site.ts";

const NO_TOKEN = "Cannot get a token: the function has given no answer";
const SAY = { type: "say", text: "Hi" } as const;

Deno.test("the client calls a hanging token function again, on the first connection and on a reconnect", async () => {
  await using site = await Site.open();
  let hangs = 1;
  const page = site.page(() => hangs-- > 0 ? new Promise(() => {}) : Promise.resolve("ada"));
  await site.run(page.at("room", "r").send(SAY));
  assertEquals(page.retries, [NO_TOKEN]);

  hangs = 1;
  page.wires.at(-1)!.cut();
  await site.run(page.at("room", "r").send(SAY));
  assertEquals(page.retries.at(-1), NO_TOKEN);
});

Deno.test("a call that times out for lack of a token says so", async () => {
  await using site = await Site.open();
  const room = site.page(() => new Promise(() => {})).at("room", "r");
  for (const timeout of [1_000, 30_000]) {
    const { outcome, message } = await site.error(room.send(SAY, { timeout }));
    assertEquals(outcome, "not-delivered");
    assertStringIncludes(message, NO_TOKEN);
  }
});
