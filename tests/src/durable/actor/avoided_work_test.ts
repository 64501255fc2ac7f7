// Work that would change no result, but would cost round trips or memory.

import { assertEquals, assertGreater } from "@std/assert";
import { plainSnapshot } from "../../../../src/durable/actor/state/snapshots.ts";
import { VALUE_LENGTH_MAX } from "../../../../src/durable/common/limits.ts";
import { MemoryStore } from "../../../../src/durable/mod.ts";
import { interceptedStore } from "../../../../src/testing/intercepted_store.ts";
import { Process } from "../scripted.ts";

Deno.test("an actor is loaded with one call to the store once the releases of its kind are known", async () => {
  const calls: string[] = [];
  await using process = await Process.start(interceptedStore(new MemoryStore(), {
    call(call, method) {
      calls.push(method);
      return call();
    },
  }));
  await process.notes("a");
  calls.length = 0;
  await process.notes("b");
  assertEquals(calls, ["load"]);
});

Deno.test("plainSnapshot() does not encode a state that is certainly too long", () => {
  const { encoded, length } = plainSnapshot({
    first: "x".repeat(VALUE_LENGTH_MAX),
    get rest(): never {
      throw new Error("The rest of the state was read");
    },
  });
  assertEquals(encoded, undefined);
  assertGreater(length, VALUE_LENGTH_MAX);
});
