import { assertEquals } from "@std/assert";
import { AsyncLocalStorage } from "node:async_hooks";
import { act, Stage } from "../../support/scripted.ts";

Deno.test("what an actor enters into an AsyncLocalStorage reaches no other actor", async () => {
  await using stage = new Stage();
  const user = new AsyncLocalStorage<string>();
  const [session, audit] = [await stage.spawn("session"), await stage.spawn("audit")];
  const enter = act(() => (user.enterWith("ann"), user.getStore()));
  const read = act(() => user.getStore());
  assertEquals(await Promise.all([session.send(enter), audit.send(read)]), ["ann", undefined]);
  assertEquals([await session.send(enter), await audit.send(read), user.getStore()], ["ann", undefined, undefined]);
});
