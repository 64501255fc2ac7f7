/**
 * A calculator actor. It does not know whether its callers are in the same process.
 *
 * It extends `Actor` and not `MethodActor`, because it mirrors the calculator of Cinema for Rust, whose messages come
 * from a protobuf schema.
 *
 * @module
 */

import { Actor, Rejection } from "@cinema/cinema";
import type { Add, CalculatorMessage, Clear, Divide, GetValue, Result, Subtract } from "./messages.ts";

/** Keeps one value. */
export class Calculator extends Actor<CalculatorMessage> {
  #value = 0;

  add({ n }: Add): Result {
    return { value: this.#value += n };
  }

  subtract({ n }: Subtract): Result {
    return { value: this.#value -= n };
  }

  divide({ n }: Divide): Result {
    if (n === 0) throw new Rejection("Cannot divide by zero", { value: this.#value });
    return { value: this.#value /= n };
  }

  getValue(_: GetValue): Result {
    return { value: this.#value };
  }

  clear(_: Clear): void {
    this.#value = 0;
  }
}
