// Needs its own isolate: it waits for garbage collection.

import { assertEquals, assertLess } from "@std/assert";
import { SupervisorStrategy } from "../../../mod.ts";
import { collectLater, leftOf } from "../../support/garbage.ts";
import { test } from "../../support/pure.ts";
import { act, Stage } from "../../support/scripted.ts";

/** With these options, each turn has a signal of its own. */
const RESUMING = { strategy: SupervisorStrategy.resume, handlerTimeout: 30_000 };

const LISTENERS: Record<string, (signal: AbortSignal, listener: () => void) => void> = {
  "addEventListener": (signal, listener) => signal.addEventListener("abort", listener, { once: true }),
  "onabort": (signal, listener) => signal.onabort = listener,
  "AbortSignal.any": (signal, listener) => AbortSignal.any([signal]).addEventListener("abort", listener),
};

for (const [name, listen] of Object.entries(LISTENERS)) {
  test(`a stop calls the listener that an earlier turn has added with ${name}, after a collection`, async () => {
    await using stage = new Stage();
    const addr = await stage.spawn("poller", {}, RESUMING);
    let calls = 0;
    for (let n = 0; n < 3; n++) await addr.send(act((ctx) => void listen(ctx.signal, () => calls++)));
    await collectLater();
    await stage.system.stop(addr);
    assertEquals(calls, 3);
  });
}

test("the signal of a turn is collected once its listeners are removed, or have moved to a later turn", async () => {
  await using stage = new Stage();
  const addr = await stage.spawn("worker", {}, RESUMING);
  const signals: WeakRef<AbortSignal>[] = [];
  const shared = () => {};
  for (let n = 0; n < 200; n++) {
    await addr.send(act(({ signal }) => {
      const own = () => {};
      signals.push(new WeakRef(signal));
      signal.addEventListener("abort", shared);
      signal.addEventListener("abort", own);
      signal.removeEventListener("abort", own);
    }));
  }
  assertLess(await leftOf(signals.slice(0, -1)), 20);
});
