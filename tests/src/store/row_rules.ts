// What collections rely on, for every store: the rules of `RowStore`.

import { assertEquals } from "@std/assert";
import { PAGE_ROWS } from "../../../src/keyed/limits.ts";
import { PAGE_LENGTH } from "../../../src/store/limits.ts";
import { AFTER_ALL_KEYS, encodeKey } from "../../../src/store/row_keys.ts";
import type { RowStore, Span } from "../../../src/store/rows.ts";
import type { ExclusiveStore } from "../../../src/store/store.ts";
import type { Turn } from "../../../src/store/turn.ts";
import { batch, state, turn, Writer } from "../durable/engines.ts";

/** The contract tests of `RowStore`: each rule and its check. */
export const ROW_RULES: [sentence: string, check: (engine: ExclusiveStore) => Promise<void>][] = [];

function rule(...rule: typeof ROW_RULES[number]): void {
  ROW_RULES.push(rule);
}

/** A turn that writes these texts to a collection; `null` deletes. */
export function rowsTurn(entityId: string, name: string, texts: [string, string | null][], isCleared = false): Turn {
  const rows = new Map(texts.map(([key, text]) => [key, text === null ? null : { key, version: 3, text }]));
  return turn(entityId, { state: state("{}"), collections: new Map([[name, { isCleared, rows }]]) });
}

const ALL: Span = { low: "", high: AFTER_ALL_KEYS, isReverse: false, limit: PAGE_ROWS };
const [A, B, C, D] = ["a", "b", "c", "d"].map(encodeKey) as [string, string, string, string];

async function textsIn(engine: RowStore, entityId: string, name: string, span: Partial<Span> = {}, max = PAGE_LENGTH) {
  return (await engine.rowsIn(entityId, name, { ...ALL, ...span }, max)).map(({ text }) => text);
}

rule("A store keeps the last write to each row, and the exact size of each collection", async (engine) => {
  const writer = await Writer.of(engine);
  await writer.write(
    rowsTurn("k/a", "x", [[A, "1"], [B, "2"], [D, null]]),
    rowsTurn("k/a", "x", [[B, null], [C, "3"]]),
    rowsTurn("k/a", "Y", [[A, "4"]]),
    rowsTurn("k/b", "x", [[A, "5"]]),
  );
  assertEquals(await engine.collections("k/a"), [{ name: "Y", size: 1 }, { name: "x", size: 2 }]);
  await writer.write(
    rowsTurn("k/a", "x", [[A, "6"], [B, null], [C, null], [D, "7"]]),
    rowsTurn("k/a", "Y", [[A, null]]),
  );
  assertEquals(await engine.collections("k/a"), [{ name: "x", size: 2 }]);
  assertEquals(await engine.rowsAt("k/a", "x", [A, B, C, D], PAGE_LENGTH), [
    { key: A, version: 3, text: "6" },
    { key: D, version: 3, text: "7" },
  ]);
  assertEquals(await textsIn(engine, "k/b", "x"), ["5"]);
  assertEquals([await engine.collections("k/c"), await textsIn(engine, "k/c", "x")], [[], []]);
  assertEquals(await engine.rowsAt("k/a", "z", [A], PAGE_LENGTH), []);
});

rule(
  "A store drops earlier rows, and only those, when a collection is cleared or its actor deleted",
  async (engine) => {
    const writer = await Writer.of(engine);
    for (const entityId of ["k/a", "k/b"]) {
      await writer.write(rowsTurn(entityId, "x", [[A, "1"], [B, "2"]]), rowsTurn(entityId, "y", [[A, "3"]]));
    }
    await writer.write(
      rowsTurn("k/a", "x", [[C, "4"]]),
      rowsTurn("k/a", "x", [[B, "5"]], true),
      rowsTurn("k/a", "x", [[D, "6"]]),
      rowsTurn("k/b", "x", [[C, "7"]]),
      turn("k/b", { isDeleted: true }),
      rowsTurn("k/b", "x", [[D, "8"]]),
    );
    await engine.tidy(0);
    assertEquals([await textsIn(engine, "k/a", "x"), await textsIn(engine, "k/a", "y")], [["5", "6"], ["3"]]);
    assertEquals([await textsIn(engine, "k/b", "x"), await textsIn(engine, "k/b", "y")], [["8"], []]);
    await writer.write(rowsTurn("k/a", "x", [], true), turn("k/b", { isDeleted: true }));
    assertEquals([await engine.collections("k/a"), await engine.collections("k/b")], [[{ name: "y", size: 1 }], []]);
  },
);

rule("A store writes no rows for a fenced owner or for a duplicate message", async (engine) => {
  const old = await Writer.of(engine);
  await old.write(rowsTurn("k/a", "x", [[A, "1"]]));
  const writer = await Writer.of(engine);
  await engine.commit(old.claim, batch(old.claim, rowsTurn("k/a", "x", [[B, "2"]], true)));
  const duplicate = Object.assign(rowsTurn("k/a", "x", [[C, "3"]], true), { handled: { position: 9, n: 0 } });
  assertEquals(await writer.write(duplicate), "duplicate");
  assertEquals(await textsIn(engine, "k/a", "x"), ["1"]);
});

rule("A store orders the keys of rows as JavaScript does, and keeps any text", async (engine) => {
  const strings = ["", "\0", "\x01", "\x02", "\x03", "\n", '"', "'", ",", "B", "NULL", "\\", "a", "a\0", "{", "é"];
  const rest = ["\ud7ff", "\ud800", "😀", "\udfff", "\ue000", "\uffff", [], [1], [1, ""], ["a", 2], ["a\0"]];
  const keys = [-1e308, -1, -5e-324, 0, 0.5, 2, 10, ...strings, ...rest];
  const rows = keys.map((key): [string, string] => [encodeKey(key), JSON.stringify(key)]);
  await (await Writer.of(engine)).write(rowsTurn("k/'\\é", "x", rows.toReversed()));
  const expected = rows.map(([key, text]) => ({ key, version: 3, text }));
  assertEquals(await engine.rowsIn("k/'\\é", "x", ALL, PAGE_LENGTH), expected);
  assertEquals(await engine.rowsIn("k/'\\é", "x", { ...ALL, isReverse: true }, PAGE_LENGTH), expected.toReversed());
  assertEquals(await engine.rowsAt("k/'\\é", "x", rows.map(([key]) => key), PAGE_LENGTH), expected);
});

rule("A row range read stops at its bounds, its row limit and its size limit", async (engine) => {
  await (await Writer.of(engine)).write(rowsTurn("k/a", "x", [[A, "11"], [B, '"😀"'], [C, "33"], [D, "44"]]));
  const read = (span: Partial<Span>, max?: number) => textsIn(engine, "k/a", "x", span, max);
  assertEquals(await read({ low: B, high: D }), ['"😀"', "33"]);
  assertEquals(await read({ low: B, high: D, isReverse: true }), ["33", '"😀"']);
  assertEquals([await read({ limit: 1 }), await read({ limit: 2, isReverse: true })], [["11"], ["44", "33"]]);
  assertEquals([await read({}, 1), await read({}, 2), await read({}, 3)], [["11"], ["11"], ["11", '"😀"']]);
  // A page may exceed the requested length, but must not be truncated before it.
  assertEquals((await read({}, 7)).slice(0, 3), ["11", '"😀"', "33"]);
  assertEquals(await read({ isReverse: true }, 4), ["44", "33"]);
  assertEquals((await engine.rowsAt("k/a", "x", [A, C, D], 3)).map(({ key }) => key), [A, C]);
});
