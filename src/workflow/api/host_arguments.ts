/**
 * Reads the arguments with which a kind is hosted.
 * @module
 */

import type { Kind } from "../../keyed/kind.ts";
import { type KnownOptions, refuseMisplaced, refuseUnknown } from "../../base/options/check_options.ts";
import { KNOWN_OPTIONS } from "../known_options.ts";
import type { WorkflowWithCode } from "./kind.ts";

/**
 * The code and the options of a kind, from the arguments that follow it in `host` or `checkHistories`.
 *
 * @throws {TypeError} If a kind that was declared with its code is given another function, or an option is not `known`.
 */
export function codeAndOptions(
  kind: Kind,
  first: unknown,
  second: unknown,
  known: KnownOptions = KNOWN_OPTIONS.workflow,
): [code: unknown, options: object] {
  const { name, code } = kind as Partial<WorkflowWithCode<never>> & Kind;
  if (code === undefined || !("~workflow" in kind)) {
    refuseUnknown(known, second);
    return [first, second ?? {}];
  }
  if (typeof first === "function") {
    throw new TypeError(`Cannot give "${name}" other code: it was declared with its own, so pass only the options`);
  }
  refuseUnknown(known, first);
  refuseMisplaced("The argument after the options", second);
  // The stored runs of such a kind are strict, whether or not they have the flag `beganStrict`.
  const options: { readonly strict?: unknown } = first ?? {};
  return [code, { ...options, strict: options.strict ?? true }];
}
