import { assertEquals } from "@std/assert";
import { PRESENCE_ENTRIES_MAX, type PresenceChange } from "../../../src/entities/spi.ts";
import { MissedPresence } from "../../../src/web/missed_presence.ts";

function merge(...changes: Partial<PresenceChange>[]): PresenceChange | undefined {
  const missed = new MissedPresence();
  for (const change of changes) missed.add({ isWhole: false, set: [], gone: [], count: 0, ...change });
  return missed.merged();
}

Deno.test("merged() has the latest value of each entry, and puts an entry that has returned last", () => {
  const merged = merge(
    { set: [["returns", "1"], ["stays", "1"], ["leaves", "1"]], count: 3 },
    { gone: ["returns", "leaves"], count: 1 },
    { set: [["returns", "2"], ["stays", "2"]], count: 2 },
  );
  const gone = ["returns", "leaves"];
  assertEquals(merged, { isWhole: false, set: [["stays", "2"], ["returns", "2"]], gone, count: 2 });
});

Deno.test("merged() asks for the whole list if that was missed", () => {
  assertEquals(merge({ isWhole: true }, { gone: ["ada"] }), undefined);
});

Deno.test("merged() asks for the whole list if more visitors have left than a list can hold", () => {
  assertEquals(merge(...Array.from({ length: 2 * PRESENCE_ENTRIES_MAX }, (_, n) => ({ gone: [`${n}`] }))), undefined);
});
