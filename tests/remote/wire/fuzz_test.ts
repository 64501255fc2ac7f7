// Needs its own isolate: it measures memory.

import { assert } from "@std/assert";
import { fuzz } from "./fuzz.ts";
import "../../support/dirty_buffers.ts";

Deno.test({
  name: "thousands of damaged frames give envelopes or a WireError, and nothing else",
  permissions: "none",
  fn() {
    const before = Deno.memoryUsage().external;
    const { refused, read } = fuzz(50_000, 20_261_124);
    assert(Math.min(refused, read) > 10_000, `${refused} were refused, ${read} were read`);
    assert(Deno.memoryUsage().external - before < 50_000_000);
  },
});
