// Needs its own isolate: fake timers move the system clock for good.
// One failure of a supervised actor in each ordinary combination of source, publisher, pace and tree.

import { assertEquals } from "@std/assert";
import { isLong } from "../support/long.ts";
import { needs } from "../support/permissions.ts";
import { FAKE_TIMERS } from "./fake_timers.ts";
import { FEEDS } from "./feeds.ts";
import { OUTCOMES } from "./outcomes.ts";
import { SERVERS } from "./servers.ts";
import type { Row } from "./stage.ts";
import { STORMS } from "./storms.ts";
import { tableOf } from "./table.ts";

needs("net");

/** The pipes of other runtimes take other numbers of microtasks. */
const isExact = navigator.userAgent.startsWith("Deno/");

/** Six transforms exceed the wait on Node.js and Bun, and a burst with `preventCancel` trips a bug of Node.js 26. */
const NOT_PORTABLE = /^6 transforms|^preventCancel.*burst/;

/** The part of a table that holds on every runtime, without the counts of items. */
function portable(lines: string[]): string[] {
  return lines.filter((line) => !NOT_PORTABLE.test(line)).map((line) => line.replaceAll(/(?<=\w) \d+ */g, " "));
}

async function assertTable(rows: ReadonlyMap<string, Row>, table: string): Promise<void> {
  const comparable = (lines: string[]) => isExact ? lines : portable(lines);
  const played = new Map([...rows].filter(([name]) => isExact || !NOT_PORTABLE.test(name)));
  const [actual, expected] = [comparable(await tableOf(played)), comparable(table.trim().split("\n"))];
  const only = (lines: string[], others: string[]) => lines.filter((line) => !others.includes(line)).join("\n");
  assertEquals(only(actual, expected), only(expected, actual));
}

Deno.test("restarted subscribers fare as the table says", () => assertTable(FEEDS, OUTCOMES.FEEDS));

Deno.test("the bystander of many restarts fares as the table says", () => assertTable(STORMS, OUTCOMES.STORMS));

Deno.test(
  "restarted servers fare as the table says",
  { ignore: !isLong },
  () => assertTable(SERVERS, OUTCOMES.SERVERS),
);

Deno.test(
  "subscribers that restart under fake timers fare as the table says",
  { ignore: !isExact },
  () => assertTable(FAKE_TIMERS, OUTCOMES.FAKE_TIMERS),
);
