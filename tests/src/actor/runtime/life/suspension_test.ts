import { assertEquals } from "@std/assert";
import { Suspension } from "../../../../../src/actor/runtime/life/control_requests.ts";

Deno.test({
  name: "Suspension.cancel() resolves all its pending promises",
  permissions: "none",
  async fn() {
    const suspension = new Suspension();
    suspension.cancel();
    const { ended, revived, started } = suspension;
    assertEquals(await Promise.all([ended.promise, revived.promise, started.promise]), [undefined, undefined, false]);
  },
});

Deno.test({
  name: "Suspension.cancel() does not change a promise that has already resolved",
  permissions: "none",
  async fn() {
    const suspension = new Suspension();
    suspension.started.resolve(true);
    suspension.cancel();
    assertEquals(await suspension.started.promise, true);
  },
});
