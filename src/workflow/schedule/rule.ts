/**
 * The timing of a schedule that has an interval, a first date or a last date. Those options form its rule.
 * @module
 */

import { Calendar, ScheduledTimes } from "./calendar.ts";
import { TIME_MAX } from "./limits.ts";

/** A stored rule, with either `cron` or `every`. The dates are inclusive, in whole Unix ms. Do not rename fields. */
export interface Rule {
  readonly cron?: string;
  readonly every?: number;
  readonly from?: number;
  readonly until?: number;
}

/** The scheduled times of a rule. An interval counts from `from`, or else from 1970. */
export class RuleTimes extends ScheduledTimes {
  readonly #rule: Rule;
  readonly #timeZone: string;

  constructor(rule: Rule, timeZone: string) {
    super();
    this.#rule = rule;
    this.#timeZone = timeZone;
  }

  next(time: number): number | undefined {
    const { cron, every, from = 0, until = TIME_MAX } = this.#rule;
    const after = Math.max(Math.floor(time), from - 1);
    const at = every === undefined
      ? Calendar.of(cron!, this.#timeZone).next(after)
      : from + (Math.floor((after - from) / every) + 1) * every;
    return at !== undefined && at <= until ? at : undefined;
  }
}

/** The cron expression of a rule, or its interval in the notation of Kubernetes. */
export function expressionOf({ cron, every }: Rule): string {
  return cron ?? `@every ${every! / 1_000}s`;
}

/** The text that is stored in place of a cron expression. Different rules have different texts. */
export function textOfRule(rule: Rule): string {
  const dateOf = (name: "from" | "until"): string =>
    rule[name] === undefined ? "" : ` (${name} ${new Date(rule[name]).toISOString()})`;
  return expressionOf(rule) + dateOf("from") + dateOf("until");
}
