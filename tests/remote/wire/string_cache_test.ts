import { assertEquals } from "@std/assert";
import { StringCache } from "../../../remote/wire/string_cache.ts";
import "../../support/dirty_buffers.ts";

Deno.test("StringCache never confuses two strings, however many it decodes", { permissions: "none" }, () => {
  const strings = new StringCache();
  const encoder = new TextEncoder();
  for (let round = 0; round < 2; round++) {
    for (let n = 0; n < 5_000; n++) {
      const bytes = encoder.encode(`name-${n}`);
      assertEquals(strings.decode(bytes, 0, bytes.length), `name-${n}`);
    }
  }
});
