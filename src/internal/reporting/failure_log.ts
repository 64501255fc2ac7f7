/**
 * The default of `onUnobservedFailure`: writes failures to the console, and counts repeats.
 * @module
 */

import type { Clock } from "../../clock.ts";
import { LOGGED_CHARS_MAX, LOGGED_GROUPS_MAX, LOGGED_REPEATS_MS } from "../../limits.ts";
import type { UnobservedFailure } from "../../options.ts";
import { lineOf } from "../data/short_text.ts";

/** The maximum number of causes to follow, because they may form a cycle. */
const CAUSES_MAX = 8;

/** Stack frames that are printed for each error. */
const FRAMES_MAX = 10;

/**
 * The innermost frames, which identify where an error was thrown. With fewer, all callers of a helper would share one
 * group.
 */
const PLACE_FRAMES = 3;

/** Different texts from one place that get a line each. Further ones probably differ only by a key or a number. */
const TEXTS_MAX = 3;

/** A thrown value, as text that is safe for a terminal. */
interface Thrown {
  readonly text: string;
  readonly frames: readonly string[];
}

/** Failures whose root cause was thrown at the same place. */
interface Group {
  readonly texts: Set<string>;
  count: number;
  /** The count and the time when the group was last logged. */
  loggedCount: number;
  loggedAt: number;
  latest: string;
}

/**
 * Prints the first failure of a group with its causes and stack. Repeats are counted, and the count is printed at the
 * 10th, the 100th and so on, every ten minutes while they continue, and at the end. It has no timer, which would keep a
 * process alive.
 */
export class FailureLog {
  readonly #clock: Clock;
  readonly #groups: Map<string, Group> = new Map();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Logs or counts a failure. */
  add({ addr, reason, error, isFatal, dropped }: UnobservedFailure): void {
    const chain = chainOf(error);
    const origin = chain.at(-1)!;
    const what = dropped !== undefined ? "lost messages" : isFatal === false ? "failed" : `ended (${reason})`;
    const subject = `Actor ${lineOf(addr.id, LOGGED_CHARS_MAX)} ${what}`;
    const line = `${subject}: ${summaryOf(chain)}`;
    const now = this.#clock.now();
    // The texts about dropped tells differ by their count, so those are told apart by reason and actor instead.
    const place = dropped?.reason ?? (origin.frames.slice(0, PLACE_FRAMES).join() || origin.text);
    const variant = dropped === undefined ? origin.text : subject;
    const count = dropped?.count ?? 1;
    const key = this.#keyOf(`${what} ${place}`, now);
    const group = this.#groups.get(key);
    if (group === undefined) {
      this.#groups.set(key, { texts: new Set([variant]), count, loggedCount: count, loggedAt: now, latest: line });
      const parts = chain.map(({ text, frames }) => [text, ...frames].join("\n    "));
      return console.error(`${subject}: ${parts.join("\n  Caused by ")}`);
    }
    if (group.texts.size < TEXTS_MAX && !group.texts.has(variant)) {
      group.texts.add(variant);
      group.count += dropped?.count ?? 0;
      group.loggedCount += dropped?.count ?? 0;
      return console.error(line);
    }
    group.latest = line;
    const digitsBefore = `${group.count}`.length;
    group.count += count;
    if (`${group.count}`.length > digitsBefore || now - group.loggedAt >= LOGGED_REPEATS_MS) this.#sumUp(group);
  }

  /** Prints the counts of repeats that have not been logged yet. */
  flush(): void {
    for (const group of this.#groups.values()) this.#sumUp(group);
  }

  /** Makes room for a new group by dropping quiet ones. Without room, all new failures share one group. */
  #keyOf(wanted: string, now: number): string {
    if (this.#groups.has(wanted) || this.#groups.size < LOGGED_GROUPS_MAX) return wanted;
    for (const [key, group] of this.#groups) {
      if (now - group.loggedAt < LOGGED_REPEATS_MS) continue;
      this.#sumUp(group);
      this.#groups.delete(key);
    }
    return this.#groups.size < LOGGED_GROUPS_MAX ? wanted : "";
  }

  #sumUp(group: Group): void {
    const repeats = group.count - group.loggedCount;
    if (repeats === 0) return;
    group.loggedCount = group.count;
    group.loggedAt = this.#clock.now();
    console.error(`${group.latest} [${repeats} more like this, ${group.count} in all]`);
  }
}

/** An error and its causes, outermost first. Never throws, whatever was thrown. */
function chainOf(error: unknown): Thrown[] {
  const chain: Thrown[] = [];
  try {
    for (let next = error; chain.length < CAUSES_MAX; next = next.cause) {
      chain.push({ text: lineOf(String(next), LOGGED_CHARS_MAX), frames: next instanceof Error ? framesOf(next) : [] });
      if (!(next instanceof Error) || next.cause === undefined) break;
    }
  } catch {
    chain.push({ text: "(unreadable)", frames: [] });
  }
  return chain;
}

function framesOf({ stack = "", message }: Error): string[] {
  // The stack begins with the message, whose lines must not be mistaken for frames.
  const at = stack.indexOf(message);
  const lines = stack.slice(at === -1 ? 0 : at + message.length).split("\n");
  const frames = lines.filter((line) => /^\s+at /.test(line)).slice(0, FRAMES_MAX);
  return frames.map((frame) => lineOf(frame.trim(), LOGGED_CHARS_MAX));
}

/** The error in one line, with its root cause unless the message already includes it. */
function summaryOf(chain: readonly Thrown[]): string {
  const [{ text }, origin] = [chain[0]!, chain.at(-1)!.text];
  return text.includes(origin.replace(/^\w+: /, "")) ? text : `${text} (${origin})`;
}
