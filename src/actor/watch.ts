/**
 * Death watch: how an actor learns that another one ended.
 * @module
 */

import type { ActorRef } from "./addr.ts";

/**
 * The reason why an actor ended:
 *
 * - `"stopped"`: a stop was requested by the actor itself (`ctx.stop`), its parent (`ctx.stopChild`) or `system.stop`;
 * - `"failed"`: it failed and its strategy stopped it, or it failed while it was stopping;
 * - `"restart-limit"`: it failed more often than its restart strategy allows;
 * - `"escalated"`: it failed and handed the failure to its parent, if it has one;
 * - `"abandoned"`: its handler or hook did not settle within the stop timeout;
 * - `"parent"`: its parent ended or restarted;
 * - `"shutdown"`: the system shut down;
 * - `"node-down"`: its node is unreachable, has left or has restarted (only in a cluster).
 *
 * @example
 * ```ts
 * import { ActorSystem, MethodActor, type StopReason } from "@cinema/cinema";
 * import { assertEquals } from "@std/assert";
 *
 * class Broken extends MethodActor {
 *   override started(): void {
 *     throw new Error("boom");
 *   }
 * }
 * const failures: StopReason[] = ["failed", "restart-limit", "escalated"];
 *
 * await using system = new ActorSystem();
 * const { reason } = await system.spawn(() => new Broken()).closed;
 * assertEquals(failures.includes(reason), true);
 * ```
 */
export type StopReason =
  | "stopped"
  | "failed"
  | "restart-limit"
  | "escalated"
  | "abandoned"
  | "parent"
  | "shutdown"
  | "node-down";

/**
 * A notice that an actor ended. It is passed to the `terminated` hooks of its parent and watchers and to
 * `onUnobservedFailure`, and `addr.closed` resolves with it.
 *
 * @example
 * ```ts
 * import { ActorSystem, MethodActor, type Terminated } from "@cinema/cinema";
 * import { assertEquals } from "@std/assert";
 *
 * const boom = new Error("boom");
 * class Broken extends MethodActor {
 *   override started(): void {
 *     throw boom;
 *   }
 * }
 *
 * await using system = new ActorSystem();
 * const addr = system.spawn(() => new Broken());
 * const notice: Terminated = await addr.closed;
 * assertEquals(notice, { addr, reason: "failed", error: boom });
 * ```
 */
export interface Terminated {
  /**
   * The actor that ended: the same object that `spawn` returned or `watch` was given, so it can be the key of a
   * `Map<ActorRef<never>, ...>`.
   */
  readonly addr: ActorRef<never>;
  /** The reason why the actor ended. */
  readonly reason: StopReason;
  /** The thrown value, if the reason is `"failed"`, `"restart-limit"` or `"escalated"`; otherwise it is missing. */
  readonly error?: unknown;
}
