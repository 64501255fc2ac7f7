import { assertEquals, assertStrictEquals } from "@std/assert";
import type { Entry } from "../../../../src/workflow/history/commands.ts";
import type { Progress } from "../../../../src/workflow/journal/requests.ts";
import { HistoryCursor } from "../../../../src/workflow/run/history_cursor.ts";
import { test } from "../../../support/pure.ts";

const INITIAL = { round: 3 } as Progress;

test("beginRead() returns the initial history once, and marks it as unconfirmed", () => {
  const cursor = new HistoryCursor(INITIAL);
  assertStrictEquals(cursor.beginRead(), INITIAL);
  const { round, unconfirmed, hasUnread } = cursor;
  assertEquals({ round, unconfirmed, hasUnread }, { round: 3, unconfirmed: INITIAL, hasUnread: false });
  assertEquals(cursor.beginRead(), undefined);
});

test("beginRead() does not return an initial history that has changed since", () => {
  const cursor = new HistoryCursor(INITIAL);
  cursor.wake(undefined);
  assertEquals(cursor.beginRead(), undefined);
});

test("a cursor is behind only while a wake-up announces entries beyond its position", () => {
  const cursor = new HistoryCursor(undefined);
  cursor.advance(2);
  cursor.wake({ entries: new Array<Entry>(2) });
  assertEquals(cursor.isBehind, false);
  cursor.wake({ entries: new Array<Entry>(3) });
  assertEquals(cursor.isBehind, true);
  cursor.beginRead();
  assertEquals(cursor.isBehind, false);
});

test("rewind() goes back to the start of a round, and drops the unconfirmed history", () => {
  const cursor = new HistoryCursor(INITIAL);
  cursor.beginRead();
  cursor.advance(5);
  cursor.rewind(4);
  const { round, position, unconfirmed, hasUnread } = cursor;
  assertEquals(
    { round, position, unconfirmed, hasUnread },
    { round: 4, position: 0, unconfirmed: undefined, hasUnread: true },
  );
});
