import type { Schedule, ScheduleOptions, ScheduleRules, ScheduleStatus } from "../../src/durable/mod.ts";
import { same, types } from "./support.ts";

declare const schedule: Schedule<number>;

types("the cron of a status and of the cron options is always a string", () => {
  same<ScheduleStatus["cron"], string>(true);
  same<ScheduleRules["cron"], string>(true);
  same<ScheduleOptions<number>["cron"], string>(true);
});

types("set() takes either a cron expression or an interval, each with dates", () => {
  schedule.set({ cron: "* * * * *", timeZone: "UTC", from: new Date(), until: Date.now(), input: 1 });
  schedule.set({ every: 1_000, from: Date.now(), until: new Date(), busy: "wait", input: 1 });
  // @ts-expect-error: An interval needs its input too.
  schedule.set({ every: 1_000 });
  // @ts-expect-error: The times are missing.
  schedule.set({ input: 1 });
  // @ts-expect-error: An interval has no cron expression.
  schedule.set({ cron: "* * * * *", every: 1_000, input: 1 });
  // @ts-expect-error: An interval has no time zone.
  schedule.set({ every: 1_000, timeZone: "UTC", input: 1 });
});
