import { assertEquals, assertGreater } from "@std/assert";
import { uncheckedSnapshot } from "../../../../../src/durable/actor/state/snapshots.ts";
import { VALUE_LENGTH_MAX } from "../../../../../src/keyed/limits.ts";

Deno.test("uncheckedSnapshot() does not encode a state that is certainly too long", () => {
  const { encoded, length } = uncheckedSnapshot({
    first: "x".repeat(VALUE_LENGTH_MAX),
    get rest(): never {
      throw new Error("The rest of the state was read");
    },
  });
  assertEquals(encoded, undefined);
  assertGreater(length, VALUE_LENGTH_MAX);
});
