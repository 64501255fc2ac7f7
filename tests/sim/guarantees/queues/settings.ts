/**
 * What the operator's calls may have stored in the queue at any time. A call takes effect at some time between its
 * sending and its answer, so a setting can have several possible values.
 * @module
 */

import type { QueueOverrides } from "@cinema/cinema/durable";
import type { LimitName } from "./plan.ts";

/** A range of virtual time. */
export interface Period {
  readonly from: number;
  readonly to: number;
}

/** The values of the settings. A pause is the virtual time at which it ends. */
type Values = QueueOverrides & { readonly pause?: number };

/** One call's change of one setting. `null` removes the override or the pause. */
interface Write {
  readonly group: string | undefined;
  readonly name: keyof Values;
  readonly value: unknown;
  readonly sentAt: number;
  /** A call that has failed can take effect at any later time, so it keeps the value `Infinity`. */
  answeredAt: number;
}

/** Records the operator's calls, and tells which limits and pauses may have been in force. */
export class Settings {
  readonly #hosted: QueueOverrides;
  readonly #writes: Write[] = [];

  constructor(hosted: QueueOverrides) {
    this.#hosted = hosted;
  }

  /** Records a call that is being sent. Returns the function that records its answer. */
  sent(group: string | undefined, values: object, sentAt: number): (answeredAt: number) => void {
    const writes = Object.entries(values)
      .map(([name, value]): Write => ({ group, name: name as keyof Values, value, sentAt, answeredAt: Infinity }));
    this.#writes.push(...writes);
    return (answeredAt) => writes.forEach((write) => write.answeredAt = answeredAt);
  }

  /** The values that may have been stored for a group, or for the queue, at some time of a period. */
  stored<Name extends keyof Values>(name: Name, group: string | undefined, { from, to }: Period): Values[Name][] {
    const writes = this.#writes.filter((write) => write.name === name && write.group === group);
    const initial = { value: null, sentAt: -Infinity, answeredAt: -Infinity };
    const isReplaced = (answeredAt: number) =>
      writes.some((later) => later.sentAt > answeredAt && later.answeredAt < from);
    return [initial, ...writes]
      .filter(({ sentAt, answeredAt }) => sentAt <= to && !isReplaced(answeredAt))
      .map(({ value }) => (value ?? undefined) as Values[Name]);
  }

  /** The values of a limit that may have been in force: a group's override, or the queue's, or the hosted value. */
  inForce<Name extends LimitName>(name: Name, group: string | undefined, period: Period): QueueOverrides[Name][] {
    const fallbacks = group === undefined ? [this.#hosted[name]] : this.inForce(name, undefined, period);
    return this.stored(name, group, period).flatMap((value) => value === undefined ? fallbacks : [value]);
  }

  /** Whether a group, or the queue, has certainly been paused for a whole period. */
  isPaused(group: string | undefined, period: Period): boolean {
    return this.stored("pause", group, period).every((end = -Infinity) => end > period.to);
  }
}
