// What a durable actor would lose in silence is warned of.

// deno-lint-ignore-file no-explicit-any
import { assertEquals } from "@std/assert";
import { ActorSystem } from "../../../../mod.ts";
import { DurableActor, Entities, entity, MemoryStore } from "../../../../src/durable/mod.ts";
import { encodeState } from "../../../../src/durable/actor/state_codec.ts?unwarned";

async function warningsOf(run: () => unknown): Promise<string[]> {
  const [warnings, { warn }] = [[] as string[], console];
  console.warn = (text) => warnings.push(text);
  try {
    await run();
    return warnings;
  } finally {
    console.warn = warn;
  }
}

Deno.test("a getter that becomes a field of the state is warned of once", async () => {
  const newState = () => ({
    cart: {
      get total() {
        return 1;
      },
    },
  });
  const warnings = await warningsOf(() => [1, 2].map(() => encodeState(newState(), "the state")));
  assertEquals(warnings.map((text) => text.includes("The getter cart.total")), [true]);
});

Deno.test("a method that hides the state is warned of", async () => {
  class Room extends (DurableActor as any) {
    state() {}
  }
  await using system = new ActorSystem();
  await using entities = await Entities.open(system, { store: new MemoryStore() });
  const warnings = await warningsOf(() => entities.host(entity<any>("room" as never), () => new (Room as any)({})));
  assertEquals(warnings.map((text) => text.includes("hides the stored state")), [true]);
});
