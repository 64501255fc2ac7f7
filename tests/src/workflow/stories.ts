// Utilities for the scenarios of `killEverywhere`.

import { type Entities, workflow } from "../../../src/durable/mod.ts";
import { isLong, shortened } from "../../support/long.ts";

export const HOUR = 3_600_000;

/** Limits a test to a sample of the kill points. `deno task test:slow kills` passes `--long`, and tries all. */
export const sample = (points = 3): { maxPoints: number } => ({ maxPoints: isLong ? Infinity : shortened(points) });

const Alarms = workflow<number>("alarm");

/** Returns a function that waits until the given hour of a scenario, across process restarts. */
export function alarmOf(entities: Entities): (hours: number) => Promise<void> {
  entities.host(Alarms, (time, { sleepUntil }) => sleepUntil(time));
  return async (hours) => {
    await entities.at(Alarms, `${hours}`).start(hours * HOUR);
    await entities.at(Alarms, `${hours}`).result();
  };
}
