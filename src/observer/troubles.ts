/**
 * The failures, restarts and dead letters since the observer was created. They are recorded even without viewers.
 * @module
 */

import { causeOf, copyOf, type TroubleEvent, type TroubleListener, typeOf, unixMs } from "../actor/spi.ts";
import { Causes } from "./causes.ts";
import { DEAD_LETTERS_MAX, FAILED_ACTORS_MAX, FAILURES_MAX } from "./limits.ts";
import { Recent } from "./recent.ts";
import { errorText, idText, nameText } from "./shown_text.ts";
import type { DeadLetterState, FailureState } from "./state.ts";

/** Records failures and dead letters as text, so that it keeps no actor, message or error alive. */
export class Troubles implements TroubleListener<TroubleEvent> {
  /** The latest dead letters. */
  readonly deadLetters: Recent<DeadLetterState> = new Recent(DEAD_LETTERS_MAX);
  /** The latest failures. */
  readonly failures: Recent<FailureState> = new Recent(FAILURES_MAX);
  /** All dead letters, by cause. */
  readonly deadLetterCauses: Causes<DeadLetterState> = new Causes();
  /** All failures, by cause. */
  readonly failureCauses: Causes<FailureState> = new Causes();
  /** How many restarts there were. */
  restarts = 0;
  readonly #lastFailures: Map<string, FailureState> = new Map();
  readonly #ended: () => void;
  readonly #isDurable: (id: string) => boolean;

  /** `ended` is called when the system has ended. `isDurable` says whether an id is that of a durable actor. */
  constructor(ended: () => void, isDurable: (id: string) => boolean = () => false) {
    this.#ended = ended;
    this.#isDurable = isDurable;
  }

  /** The last failure of the actor that has this id, or of one that had it before. */
  lastFailureOf(id: string): FailureState | undefined {
    return this.#lastFailures.get(id);
  }

  /** See {@linkcode TroubleListener}. */
  heard(trouble: TroubleEvent): void {
    if (trouble.kind === "restarted") this.restarts++;
    else if (trouble.kind === "dead-letter") this.lost(trouble.addr.id, trouble.message, trouble.reason);
    else if (trouble.kind === "failed") this.#failed(trouble.addr.id, trouble.error);
  }

  /** See {@linkcode TroubleListener}. */
  closed(): void {
    this.#ended();
  }

  /** A message to `target` was not handled. */
  lost(target: string, message: unknown, reason: string): void {
    const letter = { at: unixMs(), id: idText(target), type: nameText(typeOf(message)), reason };
    this.deadLetters.add(letter);
    this.deadLetterCauses.add(`${reason} ${letter.type}`, letter);
  }

  #failed(wholeId: string, error: unknown): void {
    const id = copyOf(idText(wholeId));
    // This is recorded now, because a failure is still shown after its store has closed.
    const mark = this.#isDurable(wholeId) && { isDurable: true } as const;
    const failure = { at: unixMs(), id, error: copyOf(errorText(error)), ...mark };
    this.failures.add(failure);
    this.failureCauses.add(causeOf(failure.error), failure);
    // Reinsert the entry, so that the map stays ordered by time and the oldest failure is evicted first.
    this.#lastFailures.delete(id);
    this.#lastFailures.set(id, failure);
    if (this.#lastFailures.size > FAILED_ACTORS_MAX) {
      this.#lastFailures.delete(this.#lastFailures.keys().next().value!);
    }
  }
}
