/**
 * Isolates actors from the OpenTelemetry SDK, so that an SDK error never fails an actor.
 * @module
 */

import { type Context, context, diag } from "@opentelemetry/api";

/** Catches SDK errors, and reports the first one to OpenTelemetry's `diag` logger. */
export class Guard {
  #hasReported = false;

  /** Runs `act`, and catches its errors. */
  attempt(act: () => void): void {
    this.get<void>(act, undefined);
  }

  /** Returns the result of `make`, or `otherwise` if it throws. */
  get<T>(make: () => T, otherwise: T): T {
    try {
      return make();
    } catch (error) {
      this.#report(error);
      return otherwise;
    }
  }

  /** Runs `call` in a context and returns its result. `call` runs exactly once, even with a faulty context manager. */
  within<T>(active: Context, call: () => T): T {
    let outcome: { readonly value: T } | { readonly error: unknown } | undefined;
    this.attempt(() =>
      context.with(active, () => {
        try {
          outcome ??= { value: call() };
        } catch (error) {
          outcome = { error };
        }
      })
    );
    const called = outcome as { readonly value: T } | { readonly error: unknown } | undefined;
    if (called === undefined) return call();
    if ("error" in called) throw called.error;
    return called.value;
  }

  /** Reports only the first error, because a broken SDK usually throws for every message. */
  #report(error: unknown): void {
    if (this.#hasReported) return;
    this.#hasReported = true;
    diag.error(
      "Cinema: reporting to OpenTelemetry failed; actors are not affected, and further failures are not logged",
      error,
    );
  }
}
