import { assertEquals } from "@std/assert";
import { copyOf, utf8Of } from "../../../remote/wire/slab.ts";
import "../../support/dirty_buffers.ts";

Deno.test("utf8Of() gives the bytes of TextEncoder at every length, and later texts do not change them", () => {
  const texts = [0, 1, 126, 127, 128, 129, 1_022, 1_023, 1_024, 1_025].flatMap((length) =>
    ["", "\x7F", "\x80", "€", "😀", "\uD800"].flatMap((odd) => [odd + "a".repeat(length), "b".repeat(length) + odd])
  );
  assertEquals(texts.map(utf8Of), texts.map((text) => new TextEncoder().encode(text)));
});

Deno.test("transferring the buffer of a received payload harms neither later nor outgoing payloads", () => {
  const sent = utf8Of("a");
  (copyOf(Uint8Array.of(1), 0, 1).buffer as ArrayBuffer).transfer();
  assertEquals([sent, copyOf(Uint8Array.of(2), 0, 1)], [Uint8Array.of(97), Uint8Array.of(2)]);
});
