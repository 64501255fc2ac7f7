// Needs its own isolate: it loads the library while `Symbol.dispose` is missing, as in Safari.

import { assertEquals } from "@std/assert";
import type { ContextOf } from "../../../../../mod.ts";
import { test } from "../../../../support/pure.ts";

const RealSymbol = Symbol;

/** The members of `Symbol` cannot be deleted, so this is a copy without those for disposal. */
const OlderSymbol = (description?: string): symbol => RealSymbol(description);
for (const name of Object.getOwnPropertyNames(RealSymbol)) {
  if (!/dispose/i.test(name)) Reflect.set(OlderSymbol, name, Reflect.get(RealSymbol, name));
}

async function withOlderSymbol<T>(run: () => Promise<T>): Promise<T> {
  Object.assign(globalThis, { Symbol: OlderSymbol });
  try {
    return await run();
  } finally {
    Object.assign(globalThis, { Symbol: RealSymbol });
  }
}

const { ActorSystem, ask, MethodActor } = await withOlderSymbol(() => import("../../../../../mod.ts"));

/** Stops an actor that has a timer and a stream, and returns what happened. A timer that is left over is a leak. */
async function stopDraft(): Promise<string[]> {
  const happened: string[] = [];
  class Draft extends MethodActor {
    edit(_: object, ctx: ContextOf<Draft>): void {
      ctx.runInterval(3_600_000, { type: "save" });
      ctx.addStream(new ReadableStream({ cancel: () => void happened.push("cancelled") }), { item(): void {} });
    }
    save(): void {}
    override stopped(): void {
      happened.push("stopped");
    }
  }
  const system = new ActorSystem({ onUnobservedFailure: ({ error }) => void happened.push(`${error}`) });
  await ask(system.spawn(() => new Draft())).edit();
  await system.shutdown();
  return happened.sort();
}

test("an actor with a timer and a stream stops in a runtime without Symbol.dispose", async () => {
  assertEquals(await withOlderSymbol(stopDraft), ["cancelled", "stopped"]);
});

test("an actor with a timer and a stream stops after a polyfill has added Symbol.dispose", async () => {
  Object.assign(OlderSymbol, { dispose: RealSymbol("Symbol.dispose") });
  assertEquals(await withOlderSymbol(stopDraft), ["cancelled", "stopped"]);
});
