/**
 * Supervision: what happens to an actor that failed. The rules are pure: a failure and the time go in, a directive
 * comes out.
 * @module
 */

import { brand } from "../base/platform/brand.ts";
import { checkDelay, checkNumber, shown } from "../base/options/check_number.ts";
import { refuseUnknown } from "../base/options/check_options.ts";
import { DECIDE, type Decide, type Directive, resumeIfStarted, STOP } from "./directive.ts";

/**
 * Options for {@linkcode SupervisorStrategy.restart}.
 *
 * @example
 * ```ts
 * import { ActorSystem, MethodActor, type RestartOptions, SupervisorStrategy } from "@cinema/cinema";
 * import { ManualClock } from "@cinema/cinema/testing";
 * import { assertEquals } from "@std/assert";
 *
 * const startedAt: number[] = [];
 * class Flaky extends MethodActor {
 *   override started(): void {
 *     startedAt.push(clock.now());
 *     if (startedAt.length < 4) throw new Error("not yet");
 *   }
 * }
 * const doubling: RestartOptions = { backoff: (attempt) => 100 * 2 ** (attempt - 1) };
 *
 * const clock = new ManualClock();
 * await using system = new ActorSystem({ clock });
 * system.spawn(() => new Flaky(), { strategy: SupervisorStrategy.restart(5, 10_000, doubling) });
 * await clock.runUntilIdle();
 * assertEquals(startedAt, [0, 100, 300, 700]);
 * ```
 */
export interface RestartOptions {
  /**
   * The delay in milliseconds before a restart, or a function that computes it from the attempt, which is 1 for the
   * first restart within the window. The delay must be a finite number >= 0; a negative result of the function counts
   * as 0. Messages queue meanwhile. When the function throws or returns anything else, the actor ends with reason
   * `"failed"`.
   *
   * @default {0}
   */
  readonly backoff?: number | ((attempt: number) => number);
  /**
   * Whether an actor that has used up its restarts only stops (`"stop"`), or also makes its parent fail (`"escalate"`).
   * Either way, it ends with reason `"restart-limit"`. With `"escalate"`, its parent then fails with the same error,
   * after its current handler and before its queued messages.
   *
   * Nothing escalates if the actor or its parent is already stopping. A top-level actor, an actor by key and a thread
   * have no parent, so they only end. To learn when a top-level actor has given up, await its `closed`.
   *
   * @default {"stop"}
   */
  readonly atLimit?: "stop" | "escalate";
}

/**
 * The policy that decides which children restart together when one of them restarts, as in OTP:
 *
 * - `"one-for-one"`: only the one that failed;
 * - `"one-for-all"`: all of them;
 * - `"rest-for-one"`: the one that failed and those spawned after it.
 *
 * They end in reverse spawn order and start again in spawn order, whatever their own strategies are. Only the restarts
 * of the one that failed are counted. The policy is an option of the parent. A child that stops does not affect its
 * siblings.
 *
 * In two cases, a child can start while an earlier sibling is not running:
 *
 * - The earlier sibling uses up its restarts before it has started. To keep the later child from starting, give the
 *   earlier one `atLimit: "escalate"`. That does not help if the parent has the strategy `resume`, or is busy.
 * - The child is spawned during the group restart, and so is not part of it.
 *
 * @example
 * ```ts
 * import { ActorSystem, type ChildrenPolicy, type ContextOf, MethodActor, SupervisorStrategy } from "@cinema/cinema";
 * import { assertEquals } from "@std/assert";
 *
 * const starts: string[] = [];
 * const done = Promise.withResolvers<void>();
 * class Part extends MethodActor {
 *   override started({ id }: ContextOf<Part>): void {
 *     starts.push(id);
 *     if (starts.length === 2) throw new Error("the second one fails once");
 *     if (starts.length === 4) done.resolve();
 *   }
 * }
 * class Whole extends MethodActor {
 *   override started(ctx: ContextOf<Whole>): void {
 *     const strategy = SupervisorStrategy.restart(1, 1_000);
 *     for (const name of ["a", "b"]) ctx.spawnChild(() => new Part(), { name, strategy });
 *   }
 * }
 * const children: ChildrenPolicy = "one-for-all";
 *
 * await using system = new ActorSystem();
 * system.spawn(() => new Whole(), { name: "whole", children });
 * await done.promise;
 * assertEquals(starts, ["/whole/a", "/whole/b", "/whole/a", "/whole/b"]);
 * ```
 */
export type ChildrenPolicy = "one-for-one" | "one-for-all" | "rest-for-one";

const STOP_AT_LIMIT: Directive = { kind: "stop", reason: "restart-limit" };
const ESCALATE_AT_LIMIT: Directive = { kind: "stop", reason: "restart-limit", escalates: true };

/**
 * A supervision strategy, which decides what happens when an actor fails: {@linkcode SupervisorStrategy.stop} (the
 * default), {@linkcode SupervisorStrategy.restart}, {@linkcode SupervisorStrategy.escalate} or
 * {@linkcode SupervisorStrategy.resume}. Pass it as the `strategy` option of the `spawn` or `spawnChild` call that
 * starts that actor.
 *
 * An actor fails when its factory, a handler, a hook or a callback of a stream throws, and when a child escalates. With
 * every strategy, the message that was being handled is not handled again: its caller gets an
 * {@linkcode ActorFailedError}, and it is a dead letter.
 *
 * @example
 * ```ts
 * import { ActorFailedError, ActorSystem, ask, MethodActor, SupervisorStrategy } from "@cinema/cinema";
 * import { assertEquals, assertRejects } from "@std/assert";
 *
 * class Divider extends MethodActor {
 *   #left = 100n;
 *   divide({ by }: { by: bigint }): bigint {
 *     return this.#left /= by; // throws a RangeError when `by` is zero
 *   }
 * }
 *
 * await using system = new ActorSystem();
 * const divider = system.spawn(() => new Divider(), { strategy: SupervisorStrategy.resume });
 * assertEquals(await ask(divider).divide({ by: 5n }), 20n);
 * await assertRejects(() => ask(divider).divide({ by: 0n }), ActorFailedError);
 * assertEquals(await ask(divider).divide({ by: 2n }), 10n); // it kept its state
 * ```
 */
export class SupervisorStrategy {
  /** Stops the actor with reason `"failed"`, and notifies its parent and its watchers. The default of `spawn`. */
  static readonly stop: SupervisorStrategy = new SupervisorStrategy(() => STOP);
  /**
   * The actor ends with reason `"escalated"`, and its parent fails with the same error, to which the parent's own
   * strategy applies. A top-level actor just ends. Nothing is escalated to a parent that is already ending.
   */
  static readonly escalate: SupervisorStrategy = new SupervisorStrategy(() => ({ kind: "escalate" }));
  /**
   * The actor keeps its state and takes its next message or stream item. After a failed factory or `started` there is
   * no state to keep, so the actor ends with reason `"failed"`.
   */
  static readonly resume: SupervisorStrategy = new SupervisorStrategy(resumeIfStarted);

  /**
   * A marker for the compiler, never present at run time. It stops other objects from being accepted as a strategy.
   *
   * @ignore
   */
  declare readonly "~strategy": true;

  /** @ignore */
  private constructor(decide: Decide) {
    Object.defineProperty(this, DECIDE, { value: decide });
  }

  /**
   * Creates a strategy that restarts a failed actor with fresh state: its children, timers and streams end, its
   * `stopped` runs, and the factory creates a new instance behind the same address and mailbox. If that would exceed
   * `maxRestarts` within the last `withinMs` milliseconds, the actor ends with reason `"restart-limit"` instead.
   * Backoff delays count towards the window, so choose `withinMs` longer than their sum. `restart(Infinity, Infinity)`
   * restarts forever.
   *
   * The message that failed is not retried. To retry a job with backoff, pass it to the constructor of a dedicated
   * actor and run it in `started`, which each restart calls again.
   *
   * @param maxRestarts The maximum number of restarts within the window.
   * @param withinMs The length of the sliding window, in milliseconds.
   * @param options `backoff` delays each restart, and `atLimit` can pass the last failure on to the parent.
   * @returns A value for the `strategy` option. Actors can share it, because restarts are counted for each actor.
   * @throws {RangeError} If `maxRestarts` is not an integer >= 0 (or `Infinity`), `withinMs` is not a number > 0, or
   * `backoff` is neither a function nor a finite number >= 0. Numeric strings are refused.
   * @throws {TypeError} If `atLimit` is neither `"stop"` nor `"escalate"`.
   *
   * @example
   * ```ts
   * import { ActorFailedError, ActorSystem, ask, MethodActor, SupervisorStrategy } from "@cinema/cinema";
   * import { assertEquals, assertRejects } from "@std/assert";
   *
   * class Counter extends MethodActor {
   *   #n = 0;
   *   count(): number {
   *     if (++this.#n === 2) throw new Error("boom");
   *     return this.#n;
   *   }
   * }
   *
   * await using system = new ActorSystem();
   * const counter = system.spawn(() => new Counter(), { strategy: SupervisorStrategy.restart(3, 10_000) });
   * assertEquals(await ask(counter).count(), 1);
   * await assertRejects(() => ask(counter).count(), ActorFailedError);
   * assertEquals(await ask(counter).count(), 1); // the same address, fresh state
   * ```
   */
  static restart(maxRestarts: number, withinMs: number, options?: RestartOptions): SupervisorStrategy {
    refuseUnknown({ call: "restart()", names: ["backoff", "atLimit"] }, options);
    checkNumber("maxRestarts", maxRestarts, { orInfinity: true, isWhole: true });
    checkNumber("withinMs", withinMs, { above: 0, orInfinity: true });
    const backoff = options?.backoff ?? 0;
    if (typeof backoff !== "function") checkNumber("backoff", backoff);
    const atLimit = options?.atLimit ?? "stop";
    if (atLimit !== "stop" && atLimit !== "escalate") {
      throw new TypeError(`Cannot create a strategy: atLimit must be "stop" or "escalate", but is ${shown(atLimit)}`);
    }
    return new SupervisorStrategy(({ now }, history) => {
      // As in OTP, a restart that is exactly `withinMs` old still counts.
      while (history.length > 0 && history[0]! + withinMs < now) history.shift();
      if (history.length >= maxRestarts) return atLimit === "stop" ? STOP_AT_LIMIT : ESCALATE_AT_LIMIT;
      const attempt = history.length + 1;
      const backoffMs = typeof backoff === "number" ? backoff : checkDelay("backoff", backoff(attempt));
      if (maxRestarts === Infinity && history.length >= ATTEMPTS_COUNTED) history.shift();
      history.push(now);
      return { kind: "restart", backoffMs };
    });
  }

  static {
    brand(this, "SupervisorStrategy");
  }
}

/** Restarts remembered under `restart(Infinity, ...)`: enough for any backoff curve, and bounded. */
const ATTEMPTS_COUNTED = 1_000;
