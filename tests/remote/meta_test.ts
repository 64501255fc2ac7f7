import { assertEquals, assertRejects } from "@std/assert";
import { ask, MessageRefusedError, MethodActor } from "../../mod.ts";
import { protocol } from "../../remote/mod.ts";
import { runWithMeta } from "../../src/actor/meta.ts";
import { test } from "../support/pure.ts";
import { as, tenant } from "../support/tenants.ts";
import { serve } from "./stage.ts";
import "../support/dirty_buffers.ts";

class Echo extends MethodActor {
  tenant(): string {
    return tenant();
  }
}
const EchoProtocol = protocol(Echo, ["tenant"]);

test("a server passes valid meta to its handler, and refuses a message with any other", async () => {
  const { sim, client } = await as("boot", () => serve(() => new Echo(), EchoProtocol));
  const echo = ask(client.remoteAddr("main", EchoProtocol));
  const longest = "€".repeat(1_024 - '{"tenant":""}'.length);
  assertEquals(await sim.run(Promise.all([as(longest, () => echo.tenant()), echo.tenant()])), [longest, "nobody"]);
  for (const text of ["{", '["acme"]', '{"tenant":7}', JSON.stringify({ tenant: `${longest}x` })]) {
    await assertRejects(() => sim.run(runWithMeta({ values: {}, text }, () => echo.tenant())), MessageRefusedError);
  }
  assertEquals(await sim.run(echo.tenant()), "nobody");
});
