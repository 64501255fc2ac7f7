/**
 * Runs the code of a workflow from its start, and tells it what has happened.
 * @module
 */

import { isRejection } from "../../errors.ts";
import type { AnyMessage } from "../../message.ts";
import { randomUuid } from "../../random.ts";
import { RESULT_LENGTH_MAX, STEP_TIMEOUT_MS } from "../limits.ts";
import { encode } from "../state.ts";
import type { Answer, Entry, Settlement, Wish } from "./history.ts";
import type { StepContext, WorkflowCode, WorkflowContext } from "./kind.ts";
import { refusalOf, rejectionFrom } from "./refusal.ts";

/** A step as the code has it: its functions are in no store. */
export interface Step {
  readonly wish: Extract<Wish, { kind: "step" }>;
  readonly run: (ctx: StepContext) => unknown;
  readonly undo: ((result: unknown, ctx: StepContext) => unknown) | undefined;
  readonly tries: number;
  readonly timeout: number;
}

/** What never settles: code that waits for it is collected with it. */
export function never<T>(): Promise<T> {
  return new Promise(() => {});
}

/** A workflow cannot go on: its code does not fit what has happened, or a person has to deal with a step. */
export class HeldError extends Error {
  /** The name of the class. */
  override name = "HeldError";
}

/** One run of the code. It goes on only while it is told something, so that it asks the same each time. */
export class Replay {
  /** The steps that it has asked for, by name and in their order. */
  readonly steps: Map<string, Step> = new Map();
  /** How the code has ended. */
  end: Answer | undefined;
  /** The input of the next round, where the code begins anew. */
  next: { readonly input: string | undefined } | undefined;
  readonly #pause: () => Promise<void>;
  /** What it has asked for before, in order, and how far it has come in that. */
  readonly #known: readonly Wish[];
  #at = 0;
  /** What it has asked for besides. */
  #fresh: Wish[] = [];
  /** How many there are of each name. */
  readonly #counts: Map<string, number> = new Map();
  /** Who waits for what was asked for. */
  readonly #waiting: Map<string, PromiseWithResolvers<unknown>> = new Map();
  #isOpen = true;
  #held: HeldError | undefined;

  private constructor(pause: () => Promise<void>, known: readonly Wish[]) {
    this.#pause = pause;
    this.#known = known;
  }

  /**
   * Runs the code and tells it a history, one outcome after the other, as it heard them then.
   *
   * @throws {HeldError} When the code does not fit the history.
   */
  static async run(
    code: WorkflowCode<unknown, unknown, AnyMessage>,
    { key, input, entries, pause }: {
      readonly key: string;
      readonly input: string | undefined;
      readonly entries: readonly Entry[];
      /** Resolves in a later macrotask. */
      readonly pause: () => Promise<void>;
    },
  ): Promise<Replay> {
    const replay = new Replay(pause, entries.flatMap((entry) => "asked" in entry ? [entry.asked] : []));
    replay.#begin(code, key, input);
    await replay.#goOn();
    for (const entry of entries) if ("settled" in entry) await replay.hear(entry.settled);
    const missing = replay.#known[replay.#at];
    if (missing !== undefined) throw new HeldError(`its code does not ask for "${missing.name}" any more`);
    return replay;
  }

  /** Whether the code has ended, or begins anew: then it hears of nothing more. */
  get isOver(): boolean {
    return this.end !== undefined || this.next !== undefined;
  }

  /** Whether it waits for anything that it has asked for. */
  get isWaiting(): boolean {
    return this.#waiting.size > 0;
  }

  /** What it has asked for since the last call, and not before. */
  takeFresh(): Wish[] {
    const fresh = this.#fresh;
    this.#fresh = [];
    return fresh;
  }

  /**
   * Tells the code how something has ended, and lets it go on until it waits again.
   *
   * @throws {HeldError} When it then does what it may not.
   */
  async hear({ name, value, refusal }: Settlement): Promise<void> {
    if (this.isOver) return;
    const waiting = this.#waiting.get(name);
    if (waiting === undefined) throw new HeldError(`its code does not ask for "${name}" any more`);
    this.#waiting.delete(name);
    if (refusal !== undefined) waiting.reject(rejectionFrom(refusal));
    else waiting.resolve(value === undefined ? undefined : JSON.parse(value));
    await this.#goOn();
  }

  /** Lets the code do what it does without waiting for anything: that takes microtasks only. */
  async #goOn(): Promise<void> {
    this.#isOpen = true;
    await this.#pause();
    this.#isOpen = false;
    if (this.#held !== undefined) throw this.#held;
  }

  #begin(code: WorkflowCode<unknown, unknown, AnyMessage>, key: string, input: string | undefined): void {
    const context: WorkflowContext<unknown, AnyMessage> = {
      key,
      step: (name, run, options = {}) => {
        const { undo, tries = Infinity, timeout = STEP_TIMEOUT_MS } = options;
        if (typeof run !== "function") throw new TypeError(`Cannot do "${name}": the second argument is no function`);
        if (!(tries >= 1)) throw new RangeError(`Cannot try "${name}" ${tries} times: tries must be >= 1`);
        if (!(timeout > 0)) throw new RangeError(`Cannot wait ${timeout} ms for "${name}": timeout must be > 0`);
        const unique = this.#unique(`${name}`);
        const functions = { run, undo: undo as Step["undo"], tries, timeout };
        return this.#ask(
          "step",
          unique,
          () => ({ kind: "step", name: unique, id: randomUuid() }),
          functions,
        ) as Promise<
          never
        >;
      },
      sleep: (ms) => {
        if (!(ms >= 0 && ms < Infinity)) throw new RangeError(`Cannot sleep for ${ms} ms: it must be finite and >= 0`);
        const name = this.#unique("~sleep");
        return this.#ask("sleep", name, () => ({ kind: "sleep", name, ms })) as Promise<void>;
      },
      receive: (type: string, { timeout = Infinity }: { readonly timeout?: number } = {}) => {
        if (!(timeout >= 0)) throw new RangeError(`Cannot wait ${timeout} ms for "${type}": timeout must be >= 0`);
        const ms = timeout === Infinity ? undefined : timeout;
        const name = this.#unique(`~receive ${type}`);
        return this.#ask("receive", name, () => ({ kind: "receive", name, type, ms })) as Promise<
          never
        >;
      },
      again: (next) => {
        if (!this.isOver) this.next = { input: encode(next, "the input") };
        return never();
      },
    };
    const start = async () => await code(input === undefined ? undefined : JSON.parse(input), context);
    start().then((result) => {
      const value = encode(result, "its result");
      if (value !== undefined && value.length > RESULT_LENGTH_MAX) {
        throw new RangeError(
          `Cannot store its result of ${value.length} characters: the limit is ${RESULT_LENGTH_MAX}`,
        );
      }
      this.#endWith({ value });
    }).catch((error) => {
      if (!isRejection(error)) throw error;
      this.#endWith({ refusal: refusalOf(error) });
    }).catch((error) => {
      this.#hold(`its code has failed: ${error instanceof Error ? error.message : String(error)}`);
    });
  }

  /** Where a branch of the code has begun anew already, the others are of no interest. */
  #endWith(end: Answer): void {
    if (!this.isOver) this.end = end;
  }

  /** The second one of a name has another one: two lines of an order may have one article. */
  #unique(name: string): string {
    let count = this.#counts.get(name);
    let unique = name;
    if (count !== undefined) {
      do unique = `${name}#${++count}`; while (this.#counts.has(unique));
      this.#counts.set(name, count);
    }
    this.#counts.set(unique, 1);
    return unique;
  }

  /** The code asks for something, which `make` makes where it has not asked for it before. */
  #ask(kind: Wish["kind"], name: string, make: () => Wish, step?: Omit<Step, "wish">): Promise<unknown> {
    // A branch that goes on after the end.
    if (this.isOver || this.#held !== undefined) return never();
    if (!this.#isOpen) {
      return this.#hold(`"${name}" is asked for within another step, or after something that is no step`);
    }
    let wish = this.#known[this.#at];
    if (wish === undefined) this.#fresh.push(wish = make());
    else if (wish.name !== name || wish.kind !== kind) {
      return this.#hold(`its code asks for "${name}", where it asked for "${wish.name}" before`);
    } else this.#at++;
    if (step !== undefined) this.steps.set(name, { ...step, wish: wish as Step["wish"] });
    const answer = Promise.withResolvers<unknown>();
    answer.promise.catch(isHeardLater);
    this.#waiting.set(name, answer);
    return answer.promise;
  }

  #hold(why: string): Promise<never> {
    this.#held ??= new HeldError(why);
    return never();
  }
}

/** A step may be awaited only after another one; that nobody looks at its rejection until then is no mistake. */
function isHeardLater(): void {}
