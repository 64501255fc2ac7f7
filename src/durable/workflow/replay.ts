/**
 * Runs the code of a workflow from the start, and feeds it the recorded outcomes.
 * @module
 */

import { isRejection } from "../../errors.ts";
import { refuseText } from "../../internal/check_number.ts";
import { textOf } from "../../internal/error_text.ts";
import type { AnyMessage } from "../../message.ts";
import { randomUuid } from "../../random.ts";
import { encode } from "../actor/state.ts";
import { RESULT_LENGTH_MAX, STEP_TIMEOUT_MS, WAITS_MAX } from "../limits.ts";
import type { Command, Entry, Settlement, StepResult } from "./commands.ts";
import type { StepContext, WorkflowCode, WorkflowContext } from "./kind.ts";
import { encodeGiven } from "./ref.ts";
import { refusalOf, rejectionFrom } from "./refusal.ts";

/** A step with its functions and options, which are not stored. */
export interface Step {
  readonly command: Extract<Command, { kind: "step" }>;
  /** How many steps the code requested before this one. */
  readonly order: number;
  readonly run: (ctx: StepContext) => unknown;
  readonly undo: ((result: unknown, ctx: StepContext) => unknown) | undefined;
  readonly tries: number;
  readonly timeout: number;
}

/** A promise that never settles. Code that awaits it is garbage-collected with it. */
export function never<T>(): Promise<T> {
  return new Promise(() => {});
}

/** A workflow cannot continue: its code does not match its history, or a step needs manual intervention. */
export class HeldError extends Error {
  /** The name of the class. */
  override name = "HeldError";
}

/** One execution of the code. It may only advance while an outcome is delivered, which keeps it deterministic. */
export class Replay {
  /** The steps requested so far, by name and in order. */
  readonly steps: Map<string, Step> = new Map();
  /** How the code has ended. */
  end: StepResult | undefined;
  /** The input of the next round, if the code called `again`. */
  next: { readonly input: string | undefined } | undefined;
  readonly #pause: () => Promise<void>;
  readonly #misplaced: (error: HeldError) => void;
  /** The commands in the history, in order. `#at` is the index of the next one expected. */
  readonly #known: readonly Command[];
  #at = 0;
  /** New commands that are not in the history yet. */
  #fresh: Command[] = [];
  /** How often each name was used. */
  readonly #counts: Map<string, number> = new Map();
  /** The promises of pending commands, by name. */
  readonly #waiting: Map<string, PromiseWithResolvers<unknown>> = new Map();
  /** How often the code has called `sleep` or `receive`. */
  #waits = 0;
  #isOpen = true;
  #held: HeldError | undefined;

  private constructor(pause: () => Promise<void>, misplaced: (error: HeldError) => void, known: readonly Command[]) {
    this.#misplaced = misplaced;
    this.#pause = pause;
    this.#known = known;
  }

  /**
   * Runs the code, and delivers the outcomes of a history one at a time in their original order.
   *
   * @throws {HeldError} When the code does not fit the history.
   */
  static async run(
    code: WorkflowCode<unknown, unknown, AnyMessage>,
    { key, input, entries, pause, misplaced }: {
      readonly key: string;
      readonly input: string | undefined;
      readonly entries: readonly Entry[];
      /** Resolves in a later macrotask. */
      readonly pause: () => Promise<void>;
      /** Reports a command that was issued while the code should be waiting, such as a step within a step. */
      readonly misplaced: (error: HeldError) => void;
    },
  ): Promise<Replay> {
    const replay = new Replay(pause, misplaced, entries.filter((entry) => "asked" in entry).map(({ asked }) => asked));
    replay.#begin(code, key, input);
    await replay.#runUntilBlocked();
    for (const entry of entries) if ("settled" in entry) await replay.deliver(entry.settled);
    const missing = replay.#known[replay.#at];
    if (missing !== undefined) throw new HeldError(`its code does not ask for "${missing.name}" any more`);
    return replay;
  }

  /** Whether the code has ended or called `again`. Further outcomes are ignored. */
  get isOver(): boolean {
    return this.end !== undefined || this.next !== undefined;
  }

  /** Whether any command is pending. */
  get isWaiting(): boolean {
    return this.#waiting.size > 0;
  }

  /** Whether commands are pending, and the code has neither ended nor issued new ones. */
  get isOnlyWaiting(): boolean {
    return this.isWaiting && !this.isOver && this.#fresh.length === 0;
  }

  /** Appends the new commands issued since the last call to `entries`. */
  takeFresh(entries: Entry[]): void {
    for (const asked of this.#fresh) entries.push({ asked });
    this.#fresh = [];
  }

  /**
   * Delivers an outcome, and lets the code run until it waits again.
   *
   * @throws {HeldError} If the code fails or deviates from its history.
   */
  deliver({ name, value, refusal }: Settlement): Promise<void> | undefined {
    if (this.isOver) return undefined;
    const waiting = this.#waiting.get(name);
    if (waiting === undefined) throw new HeldError(`its code does not ask for "${name}" any more`);
    this.#waiting.delete(name);
    if (refusal !== undefined) {
      waiting.promise.catch(isAwaitedLater);
      waiting.reject(rejectionFrom(refusal));
    } else waiting.resolve(value === undefined ? undefined : JSON.parse(value));
    return this.#runUntilBlocked();
  }

  /** Lets the code run until it blocks, which takes only microtasks. */
  #runUntilBlocked(): Promise<void> {
    this.#isOpen = true;
    return this.#pause().then(() => {
      this.#isOpen = false;
      if (this.#held !== undefined) throw this.#held;
    });
  }

  #begin(code: WorkflowCode<unknown, unknown, AnyMessage>, key: string, input: string | undefined): void {
    const context: WorkflowContext<unknown, AnyMessage> = {
      key,
      step: (name, run, options = {}) => {
        const { undo, tries = Infinity, timeout = STEP_TIMEOUT_MS } = options;
        if (typeof run !== "function") throw new TypeError(`Cannot do "${name}": the second argument is no function`);
        if (!(tries >= 1)) throw new RangeError(`Cannot try "${name}" ${tries} times: tries must be >= 1`);
        refuseText("timeout", timeout);
        if (!(timeout > 0)) throw new RangeError(`Cannot wait ${timeout} ms for "${name}": timeout must be > 0`);
        const unique = this.#unique(`${name}`);
        const functions = { order: this.steps.size, run, undo: undo as Step["undo"], tries, timeout };
        const make = (): Command => ({ kind: "step", name: unique, id: randomUuid() });
        return this.#ask("step", unique, make, functions) as Promise<never>;
      },
      sleep: (ms) => {
        refuseText("the time to sleep", ms);
        if (!(ms >= 0 && ms < Infinity)) throw new RangeError(`Cannot sleep for ${ms} ms: it must be finite and >= 0`);
        const name = this.#unique("~sleep");
        return this.#ask("sleep", name, () => ({ kind: "sleep", name, ms })) as Promise<void>;
      },
      receive: (type: string, { timeout = Infinity }: { readonly timeout?: number } = {}) => {
        refuseText("timeout", timeout);
        if (!(timeout >= 0)) throw new RangeError(`Cannot wait ${timeout} ms for "${type}": timeout must be >= 0`);
        const ms = timeout === Infinity ? undefined : timeout;
        const name = this.#unique(`~receive ${type}`);
        return this.#ask("receive", name, () => ({ kind: "receive", name, type, ms })) as Promise<never>;
      },
      again: (next) => {
        if (!this.isOver) this.next = { input: encodeGiven(next, "the input") };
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
      this.#hold(`its code has failed: ${textOf(error)}`);
    });
  }

  /** Records the end, unless a concurrent branch of the code has already called `again`. */
  #endWith(end: StepResult): void {
    if (!this.isOver) this.end = end;
  }

  /** Numbers repeated names (`name#2`). Names may come from data, such as two order lines for one article. */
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

  /** Matches a command against the history, or creates it with `make` if it is new. */
  #ask(kind: Command["kind"], name: string, make: () => Command, step?: Omit<Step, "command">): Promise<unknown> {
    if (!this.#isOpen) {
      this.#held ??= new HeldError(`"${name}" is asked for within another step, or after something that is no step`);
      this.#misplaced(this.#held);
    }
    // A concurrent branch may still be running after the end.
    if (this.isOver || this.#held !== undefined) return never();
    let command = this.#known[this.#at];
    if (kind !== "step" && ++this.#waits > WAITS_MAX && command === undefined) {
      return this.#hold(`its code calls sleep() and receive() more than ${WAITS_MAX} times: restart it with again()`);
    }
    if (command === undefined) this.#fresh.push(command = make());
    else if (command.name !== name || command.kind !== kind) {
      return this.#hold(`its code asks for "${name}", where it asked for "${command.name}" before`);
    } else this.#at++;
    if (step !== undefined) this.steps.set(name, { command: command as Step["command"], ...step });
    const answer = Promise.withResolvers<unknown>();
    this.#waiting.set(name, answer);
    return answer.promise;
  }

  #hold(why: string): Promise<never> {
    this.#held ??= new HeldError(why);
    return never();
  }
}

/** The code may await a step later, so its rejection must not count as unhandled meanwhile. */
function isAwaitedLater(): void {}
