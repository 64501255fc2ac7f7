/**
 * Records and replays the time and the random values that workflow code reads between steps.
 *
 * The values are recorded separately for the code's start, and for each outcome or cancel that resumes the code. Time
 * is frozen until the code blocks again. Each value comes from the platform on first use, and is stored before any step
 * can see it.
 *
 * @module
 */

import type { Warning } from "../api/warning.ts";
import type { ActivationInput, Entry, RecordedValues } from "../history/commands.ts";
import { activationKey, AT_START, type RecordedValuesByInput } from "../history/recorded_values.ts";

/** The number of reads after which the time advances by one ms, so that code which spins on the clock terminates. */
const READS_PER_MS = 10_000;

/** The warning for {@linkcode DeterministicValues.hasChangedRandomCalls}. */
export const CHANGED_RANDOM_CALLS_WARNING: Warning = {
  text:
    "The code calls Math.random() or crypto.randomUUID() more or less often than it did at the same place before. " +
    "If a call was added or removed ahead of another, running workflows now get other values than they have used: " +
    "restore the code, and give the new code a new version. Calls that were added or removed after all others do no harm",
  topic: "other draws",
  isAboutCode: true,
};

/** The nondeterministic values read while the code reacts to its start, or to one outcome or cancel. */
interface ActivationValues {
  readonly key: string;
  readonly seen: { now?: number; random?: number; draws?: number; uuids?: string[]; winners?: Record<string, number> };
  /** The values that an earlier execution recorded at this point. */
  readonly known: RecordedValues;
  timeReads: number;
  randomReads: number;
  uuidReads: number;
  nextRandom?: () => number;
}

/**
 * Gives one execution of a workflow's code its time and its random values, the same in every replay. For code that
 * reads neither, the only cost is the call of `begin`.
 */
export class DeterministicValues {
  readonly #storeTime: () => number;
  readonly #original: DeterministicValues | undefined;
  /** The outcome or cancel that last resumed the code; undefined at the workflow's start. */
  #input: ActivationInput | undefined;
  /** During replay, the history entry that holds the values recorded at this point. */
  #storedEntry: Entry | undefined;
  #current: ActivationValues | undefined;
  /** The latest time returned. Keeps time monotonic if the workflow moves to a node whose clock is behind. */
  #latestTime = -Infinity;
  /** The values that this execution has newly recorded, by reaction key. */
  #newlyRecorded: Map<string, RecordedValues> | undefined;
  /** The subset of `#newlyRecorded` that is not stored yet. */
  #unstored: Map<string, RecordedValues> | undefined;

  /** Pass `original` for a speculative second execution, which then gets the same values as the original execution. */
  constructor(storeTime: () => number, original?: DeterministicValues) {
    this.#storeTime = storeTime;
    this.#original = original;
  }

  /** Whether any recorded values have yet to be stored. */
  get hasUnstored(): boolean {
    return this.#unstored !== undefined;
  }

  /** Whether the code has drawn a different number of random values since it last resumed than it did originally. */
  get hasChangedRandomCalls(): boolean {
    if (this.#current === undefined) return false;
    const { known, randomReads, uuidReads } = this.#current;
    const differ = (reads: number, before = 0): boolean => reads > 0 && before > 0 && reads !== before;
    return differ(randomReads, known.draws) || differ(uuidReads, known.uuids?.length);
  }

  /** Called before the code starts or gets an outcome or cancel. In a replay, `stored` has the recorded values. */
  begin(input: ActivationInput | undefined, stored: Entry | undefined): void {
    this.#input = input;
    this.#storedEntry = stored;
    this.#current = undefined;
  }

  /** Drains the recorded values that have yet to be stored. */
  takeUnstored(): RecordedValuesByInput | undefined {
    const unstored = this.#unstored;
    this.#unstored = undefined;
    return unstored && Object.fromEntries(unstored.entries().map(([key, seen]) => [key, copyOf(seen)]));
  }

  /** Returns the workflow's Unix time in ms. A replay without a recorded time uses the entry's timestamp. */
  now(): number {
    const values = this.#currentValues();
    if (values.seen.now === undefined) {
      values.seen.now = Math.max(this.#latestTime, Math.floor(this.#storedEntry?.at ?? this.#storeTime()));
      this.#recordChange(values);
    }
    return this.#latestTime = values.seen.now + Math.floor(values.timeReads++ / READS_PER_MS);
  }

  /**
   * Returns a random number that a replay can repeat. Only the first number after the code resumes is recorded. It is
   * the seed for all further numbers until the code blocks again.
   */
  random(draw: () => number): number {
    const values = this.#currentValues();
    values.randomReads++;
    if (values.known.random === undefined) values.seen.draws = values.randomReads;
    if (values.nextRandom !== undefined) return values.nextRandom();
    if (values.seen.random === undefined) {
      values.seen.random = draw();
      this.#recordChange(values);
    }
    values.nextRandom = sequenceAfter(values.seen.random);
    return values.seen.random;
  }

  /**
   * Returns the next UUID. A UUID may serve as a secret, so each one is generated and stored, and never derived from a
   * seed.
   */
  uuid(draw: () => string): string {
    const values = this.#currentValues();
    const uuids = values.seen.uuids ??= [];
    if (values.uuidReads === uuids.length) {
      uuids.push(draw());
      this.#recordChange(values);
    }
    return uuids[values.uuidReads++]!;
  }

  /** Records which function has won the named race. */
  noteWinner(race: string, index: number): void {
    const values = this.#currentValues();
    (values.seen.winners ??= {})[race] = index;
    this.#recordChange(values);
  }

  #currentValues(): ActivationValues {
    if (this.#current !== undefined) return this.#current;
    const key = this.#input === undefined ? AT_START : activationKey(this.#input);
    const stored = this.#input === undefined ? this.#storedEntry?.seenAtStart : this.#storedEntry?.seen;
    const known = (this.#original && this.#original.#newlyRecorded?.get(key)) ?? stored ?? {};
    return this.#current = { key, seen: copyOf(known), known, timeReads: 0, randomReads: 0, uuidReads: 0 };
  }

  #recordChange({ key, seen }: ActivationValues): void {
    (this.#newlyRecorded ??= new Map()).set(key, seen);
    (this.#unstored ??= new Map()).set(key, seen);
  }
}

function copyOf({ uuids, winners, ...others }: RecordedValues): ActivationValues["seen"] {
  return { ...others, ...uuids && { uuids: [...uuids] }, ...winners && { winners: { ...winners } } };
}

/**
 * Returns an sfc32 generator seeded with all 53 bits of `first`, so that two workflows' sequences are no more likely to
 * collide than their first numbers. Stored histories depend on this algorithm, so it must never change.
 */
function sequenceAfter(first: number): () => number {
  let a = (first * 2 ** 53) | 0;
  let b = (first * 2 ** 21) | 0;
  let c = 0;
  let counter = 1;
  const next32Bits = (): number => {
    const result = (a + b + counter) | 0;
    counter = (counter + 1) | 0;
    a = b ^ (b >>> 9);
    b = (c + (c << 3)) | 0;
    c = (((c << 21) | (c >>> 11)) + result) | 0;
    return result;
  };
  // Discard the first outputs, which are correlated for similar seeds.
  for (let n = 0; n < 15; n++) next32Bits();
  return () => ((next32Bits() >>> 5) * 2 ** 26 + (next32Bits() >>> 6)) / 2 ** 53;
}
