/**
 * The commands that the code of a workflow issues, and their outcomes, as they are stored.
 * @module
 */

import type { Refusal } from "./refusal.ts";

/**
 * What distinguishes the kinds of commands. One that `runsHere` is work for the process that has the workflow, so the
 * next process must resume it; the journal completes the others. A pending one that `delaysEnd` keeps the workflow from
 * ending.
 */
export const COMMANDS = {
  step: { runsHere: true, delaysEnd: true },
  sleep: { runsHere: false, delaysEnd: false },
  receive: { runsHere: false, delaysEnd: false },
} as const;

/** An operation that the workflow code requests. */
export type Command =
  /** `id` is a UUID: the idempotency key of each try. */
  | { readonly kind: "step"; readonly name: string; readonly id: string }
  | { readonly kind: "sleep"; readonly name: string; readonly ms: number }
  | { readonly kind: "receive"; readonly name: string; readonly type: string; readonly ms?: number | undefined };

/** A result or a rejection. `value` is JSON text, and absent if the result is `undefined`. */
export interface StepResult {
  readonly value?: string | undefined;
  readonly refusal?: Refusal | undefined;
}

/** The number of characters in an answer. */
export function lengthOf({ value = "", refusal }: StepResult): number {
  return refusal === undefined ? value.length : refusal.text.length + (refusal.detail?.length ?? 0);
}

/** The outcome of a command. */
export interface Settlement extends StepResult {
  readonly name: string;
}

/** An entry of the history: a command was issued, or has completed. */
export type Entry = { readonly asked: Command } | { readonly settled: Settlement };

/** The approximate length of an entry without its value. */
export const ENTRY_LENGTH = 100;
