/**
 * Decides what happens with errors that a workflow's code has not caught.
 * @module
 */

import { describeWithCauses } from "../../durable/repair/causes.ts";
import type { Warning } from "../api/warning.ts";
import { asRejection, isBug } from "../history/refusal.ts";
import type { Activations } from "./activations.ts";
import type { Branches } from "./branches.ts";
import type { UnawaitedCommands } from "./unawaited_commands.ts";

/** What `UnhandledErrors` needs from its replay. */
export interface UnhandledHost {
  readonly activations: Activations;
  /** The step that has thrown this `Rejection`, if one has. */
  stepOf(error: unknown): string | undefined;
  warn(warning: Warning): void;
  /** Puts the workflow on hold. */
  fail(reason: string, cause: unknown): void;
}

const UNHANDLED_ERROR_TEXT = "a part of its code that nothing awaits has failed";

function isFailure(error: unknown, unawaited: UnawaitedCommands | undefined): boolean {
  return (isBug(error) || asRejection(error) !== undefined) && !unawaited?.hasCaused(error);
}

/** Turns a workflow's unhandled rejections into a hold or a warning. Created lazily. */
export class UnhandledErrors {
  readonly #host: UnhandledHost;
  #hasRejections = false;

  constructor(host: UnhandledHost) {
    this.#host = host;
  }

  /** Whether {@linkcode UnhandledErrors.checkNew} has deferred the report of a `Rejection`. */
  get hasRejections(): boolean {
    return this.#hasRejections;
  }

  /**
   * Checks the new unhandled errors. A bug puts the workflow on hold immediately. A `Rejection` is
   * reported only when the code `isIdle`, because code often awaits a rejected step after the other steps.
   */
  async checkNew(isIdle: boolean): Promise<void> {
    const { activations } = this.#host;
    for (const error of await activations.newlyUnhandled()) {
      if (isBug(error)) return this.#host.fail(UNHANDLED_ERROR_TEXT, error);
      this.#hasRejections ||= asRejection(error) !== undefined;
    }
    if (!isIdle || !this.#hasRejections) return;
    this.#hasRejections = false;
    const rejection = (await activations.unhandled()).find((error) => asRejection(error) !== undefined);
    if (rejection !== undefined) this.#report(rejection, "unhandled refusal");
  }

  /** Whether an error is unhandled that does not come from cancelling work. */
  async hasFailure(unawaited: UnawaitedCommands | undefined): Promise<boolean> {
    return (await this.#host.activations.unhandled()).some((error) => isFailure(error, unawaited));
  }

  /** Checks the errors that are still unhandled when the code has ended. Without `holds`, a `Rejection` only warns. */
  async checkAtEnd(
    { isCancelled, holds }: { readonly isCancelled: boolean; readonly holds: boolean },
    unawaited: UnawaitedCommands | undefined,
    branches: Branches | undefined,
  ): Promise<void> {
    let rejection: unknown;
    for (const error of await this.#host.activations.unhandled()) {
      if (isBug(error)) return this.#host.fail(UNHANDLED_ERROR_TEXT, error);
      const work = unawaited?.workCutShortBy(error);
      if (work !== undefined) this.#reportCutShort(work);
      if (isCancelled || !isFailure(error, unawaited)) {
        branches?.discard(error);
        continue;
      }
      if (holds) return this.#host.fail(`its code does not await or catch ${this.#sourceOf(error)}`, error);
      rejection ??= error;
    }
    // Omit the topic, so that this is not deduplicated: each workflow may have lost different work.
    if (rejection !== undefined) this.#report(rejection, undefined);
  }

  #sourceOf(error: unknown): string {
    const step = this.#host.stepOf(error);
    return step === undefined ? "a part of it that has thrown" : `the step "${step}", which was refused`;
  }

  #report(error: unknown, topic: string | undefined): void {
    const text =
      `The code does not await ${this.#sourceOf(error)}: ${describeWithCauses(error)}. Await it or catch its ` +
      "error before the function returns";
    this.#host.warn({ text, topic });
  }

  #reportCutShort(work: string): void {
    const text = `The code, or a shield, has returned while a part of it waited for "${work}", and that part was ` +
      "cancelled. If it must finish, await it or put it into shield(); if not, catch its CancelledError";
    this.#host.warn({ text, topic: "cut short by the return" });
  }
}
