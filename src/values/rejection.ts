/**
 * The error with which a handler declines a message. It is a value: it can be sent and stored with its detail.
 * @module
 */

import { brand } from "../base/platform/brand.ts";
import { CinemaError } from "../base/cinema_error.ts";

/**
 * An expected error, such as a failed validation, that a handler returns to its caller without failing the actor. When
 * a handler throws it, the caller's promise rejects with this same object, and the actor keeps running with its state.
 * If the message was a tell, it becomes a dead letter. Thrown from a hook or a stream callback, a rejection is a
 * failure like any other error.
 *
 * The caller of a remote or cluster actor gets a copy with the same `detail`. That copy keeps its subclass only if both
 * processes have called {@linkcode registerClass} for it.
 *
 * @typeParam T The type of `detail`.
 *
 * @example
 * ```ts
 * import { ActorSystem, ask, MethodActor, Rejection } from "@cinema/cinema";
 * import { assertEquals, assertRejects } from "@std/assert";
 *
 * class Account extends MethodActor {
 *   #balance = 100;
 *   withdraw({ amount }: { amount: number }): number {
 *     if (amount > this.#balance) throw new Rejection("Not enough money", { balance: this.#balance });
 *     return this.#balance -= amount;
 *   }
 * }
 *
 * await using system = new ActorSystem();
 * const account = system.spawn(() => new Account());
 * const { detail } = await assertRejects(() => ask(account).withdraw({ amount: 500 }), Rejection<unknown>);
 * assertEquals(detail, { balance: 100 });
 * assertEquals(await ask(account).withdraw({ amount: 30 }), 70);
 * ```
 */
export class Rejection<out T = undefined> extends CinemaError {
  static {
    brand(this, "Rejection");
  }

  /** The name of the class. */
  override name = "Rejection";
  /** Data for the caller, in addition to the message. */
  readonly detail: T;

  /**
   * Creates a rejection for a handler to throw.
   *
   * @param message The error message.
   * @param detail Structured data for the caller. It is required unless `T` allows `undefined`.
   */
  constructor(message: string, ...detail: undefined extends T ? [detail?: T] : [detail: T]) {
    super(message);
    this.detail = detail[0] as T;
    rejectionListener?.(this);
  }
}

let rejectionListener: ((rejection: Rejection<unknown>) => void) | undefined;

/** Sets the function that sees each new `Rejection`. Workflows use it to learn which ones their code has made. */
export function onNewRejection(listener: (rejection: Rejection<unknown>) => void): void {
  rejectionListener = listener;
}

/** Whether a thrown value is a `Rejection`. Safe for any value, even a proxy that throws on access. */
export function isRejection(error: unknown): error is Rejection<unknown> {
  try {
    return error instanceof Rejection;
  } catch {
    return false;
  }
}
