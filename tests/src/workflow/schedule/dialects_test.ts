// Cron expressions and time zones as people type them, or copy them from other schedulers.

import { assertEquals, assertRejects, assertThrows } from "@std/assert";
import type { UnobservedFailure } from "../../../../mod.ts";
import { SqliteStore } from "../../../../src/durable/mod.ts";
import { Calendar } from "../../../../src/workflow/schedule/calendar.ts";
import { standardForm } from "../../../../src/workflow/schedule/dialects.ts";
import { ManualClock } from "../../../../src/testing/spi.ts";
import { inFolder } from "../../../support/folder.ts";
import { test } from "../../../support/pure.ts";
import { needs } from "../../../support/permissions.ts";
import { at, Jobs, live } from "../jobs.ts";

needs("read", "write");

const WEDNESDAY = Date.parse("2027-03-10T10:17:23Z");
const idle = () => Promise.resolve();
const minuteOf = (time: number) => new Date(time).toISOString().slice(5, 16);

test("cron expressions in the dialects of other schedulers run at the intended times", async () => {
  const meant = {
    "0/15 * * * *": "03-10T10:30 03-10T10:45 03-10T11:00",
    "0 0/5 * * * ?": "03-10T10:20 03-10T10:25",
    "0 /20 * * * ?": "03-10T10:20 03-10T10:40",
    "0 0 12 1/15 * ? *": "03-16T12:00 03-31T12:00 04-01T12:00",
    "0 9 * * monday": "03-15T09:00 03-22T09:00",
    " 0\t9 * * Tues,Thursday\r": "03-11T09:00 03-16T09:00",
    "0 9 1 january,September *": "09-01T09:00 01-01T09:00",
    "0 22-1 * * *": "03-10T22:00 03-10T23:00 03-11T00:00 03-11T01:00 03-11T22:00",
    "0 9 * * FRI-MON": "03-12T09:00 03-13T09:00 03-14T09:00 03-15T09:00 03-19T09:00",
    "0 9 * * 6-0": "03-13T09:00 03-14T09:00 03-20T09:00",
    "0 9 1 NOV-JAN *": "11-01T09:00 12-01T09:00 01-01T09:00 11-01T09:00",
    "0 0 9 ? * L": "03-13T09:00 03-20T09:00",
    "0 15 10 l-2 * ?": "03-29T10:15 04-28T10:15",
    "0 0 0 L-27 2 ?": "02-02T00:00 02-01T00:00",
    "0 0/30 9 1-7 * +monday": "04-05T09:00 04-05T09:30 05-03T09:00",
    "cron(0 12 * * ? *)": "03-10T12:00 03-11T12:00",
    "cron(*/5 * * * ? *)": "03-10T10:20 03-10T10:25",
    "CRON( 0 8 1 * ? * )\r": "04-01T08:00 05-01T08:00",
    "cron(0 9 ? * 2-6 *)": "03-11T09:00 03-12T09:00 03-15T09:00",
    "cron(0 9 ? * 1,7 *)": "03-13T09:00 03-14T09:00 03-20T09:00",
    "cron(0 9 ? * 2/2 *)": "03-12T09:00 03-15T09:00",
    "cron(15 10 ? * 6L 2027)": "03-26T10:15 04-30T10:15",
    "cron(0 9 ? * 3#2 *)": "04-13T09:00",
    "0 18 ? * MON-FRI *": "03-10T18:00 03-11T18:00",
    "0/15 * * * ? *": "03-10T10:30 03-10T10:45",
  };
  const failures: UnobservedFailure[] = [];
  await live(idle, async (_, __, entities) => {
    for (const [cron, times] of Object.entries(meant)) {
      await entities.schedule(Jobs, "s").set({ cron });
      const status = (await entities.schedule(Jobs, "s").status())!;
      const later = Calendar.of(status.cron, "UTC").between(status.next! + 1, Infinity, times.split(" ").length - 1);
      assertEquals([status.next!, ...later].map(minuteOf).join(" "), times, cron);
      assertEquals(standardForm(status.cron), status.cron);
    }
  }, { clock: new ManualClock(WEDNESDAY), failures });
  assertEquals(failures, []);
});

test("a cron range that wraps around keeps its step interval", async () => {
  for (let from = 1; from < 24; from += 2) {
    for (let to = 0; to < from; to += 3) {
      for (const step of [1, 2, 5, 7]) {
        const hours = [];
        for (let hour = from; hour <= to + 24; hour += step) hours.push(hour % 24);
        const calendar = Calendar.of(standardForm(`0 ${from}-${to}/${step} * * *`), "UTC");
        const found = calendar.between(0, 86_399_999, 24).map((time) => time / 3_600_000);
        assertEquals(found, hours.sort((a, b) => a - b), `${from}-${to}/${step}`);
      }
    }
  }
  await Promise.resolve();
});

test("standardForm() leaves a standard cron expression unchanged", async () => {
  const standard = ["@Daily ", "0 9 13 * fri", "0 9 * * SAT-SUN", "*/1 * */1 * *", "0 9 */2 * +MON", "0 9 * * *\r"];
  standard.push("0 0 9 ? * TUE#2", "0 0 9 * * 2", "0 0 9 ? * 0-4", "0 9 ? * 2");
  assertEquals(standard.map(standardForm), standard);
  await Promise.resolve();
});

test("an ambiguous or invalid cron expression throws with a suggested replacement", async () => {
  const refused = {
    "0 12 * * ? *": 'write "cron(0 12 * * ? *)"',
    "*/5 * * * ? *": 'write "cron(*/5 * * * ? *)"',
    "0 9 ? * 2-6 *": 'write "cron(0 9 ? * 2-6 *)"',
    "0 0 9 ? * 2": "Sunday in Quartz",
    "0 0/5 9 ? * 6L 2027": "Sunday in Quartz",
    "0 30 ? * * MON": "cannot be the hour or month",
    "0 9 */2 * MON": 'Write "+MON" as the weekday for both',
    "0 9 13 * */2": "in a crontab",
    "cron(0 12 * * ?)": "has six fields",
    "cron(0 9 ? * 0 *)": "no weekday 0",
    "0 0/5 9 1-7 * MON": 'Write "+MON" as the weekday for both, or "0 0-59/5 9 1-7 * MON" for either',
    "0 9 * * MON/2": "list the days",
    "0 9 * * 7/2": "list the days",
    "0 0 9 L-28 * ?": "at most 27 days",
    "0 0 9 L-2 * MON": "takes no weekday",
    "rate(5 minutes)": "name the times",
    "@every 5m": "name the times",
    "CRON_TZ=Europe/Berlin 0 9 * * *": "the option timeZone",
    "0 24-2 * * *": "24-2",
    "0/0 * * * *": "0/0",
    "0 9 * * mondays": "MONDAYS",
    "0 0 0 1 1 * 2030-2028": "2030-2028",
    "": "five, six, or seven",
  };
  for (const [cron, text] of Object.entries(refused)) assertThrows(() => standardForm(cron), RangeError, text, cron);
  await Promise.resolve();
});

test("a step of one over all days or weekdays means *", async () => {
  const crons = ["0 9 */1 * MON-FRI", "0 9 13 * */1", "0 0/5 9 /1 * MON"];
  assertEquals(crons.map(standardForm), ["0 9 * * MON-FRI", "0 9 13 * *", "0 0-59/5 9 * * MON"]);
  await Promise.resolve();
});

test("a time zone may have spaces, a carriage return and any letter case", async () => {
  await live(idle, async (_, __, entities) => {
    const schedule = entities.schedule(Jobs, "s");
    for (const timeZone of [" America/New_York\r", "america/new york", "AMERICA / NEW_YORK\r\n"]) {
      await schedule.set({ cron: "0 9 * * *", timeZone });
      const status = (await schedule.status())!;
      assertEquals([status.timeZone.toLowerCase(), minuteOf(status.next!)], ["america/new_york", "03-10T14:00"]);
    }
    await schedule.set({ cron: "0 9 * * *", timeZone: "utc " });
    await assertRejects(() => schedule.set({ cron: "0 9 * * *", timeZone: " bst\r" }), RangeError, "as a time zone");
  }, { clock: new ManualClock(WEDNESDAY) });
});

Deno.test("a stored schedule keeps its times, also if set() now refuses its expression", () =>
  inFolder(async (folder) => {
    for (
      const [file, due, next] of [
        ["b955204", "1970-01-01T00:12:00.000Z", "01-01T01:12"],
        ["days_before_last", "1970-01-28T12:00:00.000Z", "02-25T12:00"],
      ] as const
    ) {
      const failures: UnobservedFailure[] = [];
      await using store = await SqliteStore.open(`${folder}/${file}.db`, { durability: "crash" });
      await store.import((await Deno.open(new URL(`fixtures/${file}.jsonl`, import.meta.url))).readable);
      await live(idle, async (_, __, entities) => {
        await at(entities, `s@${due}`).result();
        assertEquals(minuteOf((await entities.schedule(Jobs, "s").status())!.next!), next);
      }, { store, clock: new ManualClock(Date.parse(due)), failures });
      assertEquals(failures, []);
    }
  }));
