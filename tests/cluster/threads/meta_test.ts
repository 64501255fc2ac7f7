import { assertEquals } from "@std/assert";
import { Threads } from "../../../cluster/threads/mod.ts";
import { ask } from "../../../mod.ts";
import { needs } from "../../support/permissions.ts";
import { as } from "../../support/tenants.ts";
import { EchoProtocol, TenantEchoes } from "./tenant_echoes.ts";
import "../../support/dirty_buffers.ts";

needs("read");

Deno.test("a handler in another thread has its caller's meta", async () => {
  await using threads = await as("boot", () => Threads.start(TenantEchoes, { count: 1 }));
  const echo = ask(threads.client.pool("echoes", EchoProtocol));
  assertEquals(await Promise.all([as("acme", () => echo.tenant()), echo.tenant()]), ["acme", "nobody"]);
});
