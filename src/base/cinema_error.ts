/**
 * The base class of the errors of every layer.
 * @module
 */

import { brand } from "./platform/brand.ts";

/**
 * The base class of Cinema's errors. Use `instanceof` to distinguish them from other errors.
 *
 * @example
 * ```ts
 * import { ActorSystem, CinemaError, MethodActor } from "@cinema/cinema";
 * import { assertThrows } from "@std/assert";
 *
 * class Idle extends MethodActor {}
 *
 * await using system = new ActorSystem();
 * system.spawn(() => new Idle(), { name: "idle" });
 * assertThrows(() => system.spawn(() => new Idle(), { name: "idle" }), CinemaError, "a running sibling has that name");
 * ```
 */
export class CinemaError extends Error {
  static {
    brand(this, "CinemaError");
  }

  /** The name of the class. */
  override name = "CinemaError";
}
