/**
 * How the runtime asks a strategy about a failure. It does not import the class `SupervisorStrategy`, so that a program
 * without strategies does not bundle it.
 * @module
 */

import type { SupervisorStrategy } from "./supervision.ts";

/** The facts about a failure that a strategy needs. */
export interface Failure {
  /** Whether the actor was running: a factory or a `started` hook that failed left nothing to resume. */
  readonly hasStarted: boolean;
  /** The time in milliseconds. */
  readonly now: number;
}

/** A strategy's decision about a failure. */
export type Directive =
  | { readonly kind: "stop"; readonly reason: "failed" | "restart-limit"; readonly escalates?: true }
  | { readonly kind: "restart"; readonly backoffMs: number }
  | { readonly kind: "escalate" }
  | { readonly kind: "resume" };

/** The times of the restarts that still count. Belongs to one actor, which passes it with each failure. */
export type RestartHistory = number[];

/** Decides about a failure; records a restart in `history`. Throws what a `backoff` function throws. */
export function decide(strategy: SupervisorStrategy, failure: Failure, history: RestartHistory): Directive {
  return deciderOf(strategy)!(failure, history);
}

/** Whether a value is a `SupervisorStrategy` of any copy of this library. */
export function isStrategy(value: unknown): boolean {
  return deciderOf(value) !== undefined;
}

/** The `Decide` of a strategy; undefined for any other value. */
export function deciderOf(value: unknown): Decide | undefined {
  return (value as { readonly [DECIDE]?: Decide } | undefined)?.[DECIDE];
}

/** What a strategy does about a failure. */
export type Decide = (failure: Failure, history: RestartHistory) => Directive;

/** The key of a strategy's `Decide`. Not a private field: the strategy may come from another copy of this library. */
export const DECIDE: unique symbol = Symbol.for("@cinema/cinema SupervisorStrategy.decide");

/** The decision about an actor that has no strategy. */
export const STOP: Directive = { kind: "stop", reason: "failed" };

/** The `Decide` of `SupervisorStrategy.resume`. */
export function resumeIfStarted({ hasStarted }: Failure): Directive {
  return hasStarted ? { kind: "resume" } : STOP;
}
