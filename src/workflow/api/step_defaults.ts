/**
 * The default step options of a workflow kind, and their validation.
 * @module
 */

import type { EveryField } from "../../keyed/optional.ts";
import { checkNumber } from "../../base/options/check_number.ts";
import { refuseUnknown } from "../../base/options/check_options.ts";
import { KNOWN_OPTIONS } from "../known_options.ts";
import type { StepContext, StepOptions } from "./code.ts";

/**
 * Defaults for all steps of a kind, passed as {@linkcode WorkflowOptions.steps}. A step's own options take precedence.
 * Children use the defaults of their own kind, so pass the same object to all kinds that should share it. Defaults are
 * not stored, so a change also applies to running workflows.
 */
export interface StepDefaults {
  /**
   * The maximum number of attempts of each step or transaction. See {@linkcode StepOptions.tries}: a step's `undo` may
   * then get `undefined`.
   *
   * @default {Infinity}
   */
  readonly tries?: number | undefined;
  /**
   * The timeout of each attempt of a step, in milliseconds. It does not apply to transactions. See
   * {@linkcode StepOptions.timeout}.
   *
   * @default {3_600_000}
   */
  readonly timeout?: number | undefined;
  /**
   * A function that returns the delay before the next retry of a step or a transaction, in milliseconds. See
   * {@linkcode StepOptions.backoff}.
   *
   * @default {doubles from 1 s to 1 min}
   */
  readonly backoff?: StepOptions<unknown>["backoff"];
  /**
   * Middleware that wraps each attempt of a step, a transaction or an undo, within its timeout. Await or return
   * `run()`, which calls the step's function in the async context of the hook. For a transaction, that includes the
   * commit.
   *
   * An error from the hook counts as thrown by the step, so the hook can turn an error into a `Rejection`. It can
   * neither swallow an error nor change a result. The workflow is held if the hook returns without calling `run`, calls
   * it twice, or rejects a step that has succeeded.
   */
  readonly around?:
    | ((
      ctx: StepContext & {
        /** The name of the kind. */
        readonly workflow: string;
        readonly key: string;
        /** The step's name in the history, such as `send`, `send#2` or `race.0/send`. */
        readonly step: string;
        readonly isUndo: boolean;
      },
      run: () => Promise<unknown>,
    ) => unknown)
    | undefined;
}

/**
 * Validates and copies the option `steps`.
 *
 * @throws {TypeError | RangeError} If the option is invalid.
 */
export function checkStepDefaults(kind: string, steps: StepDefaults = {}): StepDefaults {
  if (typeof steps !== "object" || steps === null) {
    throw new TypeError(`Cannot host "${kind}": steps must be an object, such as { tries: 3 }`);
  }
  refuseUnknown(KNOWN_OPTIONS.steps, steps);
  const { tries, timeout, backoff, around } = steps;
  if (tries !== undefined) checkNumber(`steps.tries of "${kind}"`, tries, { min: 1, isWhole: true, orInfinity: true });
  if (timeout !== undefined) checkNumber(`steps.timeout of "${kind}"`, timeout, { above: 0, orInfinity: true });
  for (const [name, value] of Object.entries({ backoff, around })) {
    if (value !== undefined && typeof value !== "function") {
      throw new TypeError(`Cannot host "${kind}": steps.${name} must be a function`);
    }
  }
  return { tries, timeout, backoff, around: around?.bind(steps) } satisfies EveryField<StepDefaults>;
}
