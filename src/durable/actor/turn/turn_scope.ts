/**
 * Tracks which async turn of a durable actor started the running code, even after an `await` or the end of the turn.
 * Code from a failed turn may not affect later turns. Code from a successful turn is treated as part of the current
 * one, because a client or a queue may run callbacks in the async context of the turn that first used it.
 * @module
 */

import { type AsyncVariable, newAsyncVariable } from "../../../base/platform/async_variable.ts";

/** Error text that explains why code may run in the async context of a finished turn, and how to fix that. */
export const LATE_USE_CAUSES: string = "Either the handler did not await this work: await it, or have it send the " +
  "actor a message. Or this is a callback of a client, queue or socket that was created or first used in that turn: " +
  "create it in started() or at module level, or wrap the callback in AsyncResource.bind()";

/** Holds the current scope. Created lazily, when the first async handler runs. */
let currentScope: AsyncVariable<TurnScope> | undefined;

/** The async context of one call of an async handler. */
export class TurnScope {
  /** The instance of the user's class. */
  readonly actor: object;
  readonly messageType: string;
  isOver = false;
  hasSucceeded = false;
  /** The state object that this turn's code still sees after the turn threw and the actor switched to a copy. */
  discardedState: object | undefined;
  /** Called when code that this turn started uses the state, or a later turn's rows, after this turn has ended. */
  onLateUse: (() => void) | undefined;

  constructor(actor: object, messageType: string) {
    this.actor = actor;
    this.messageType = messageType;
  }

  /** Whether the runtime has async contexts. Without them, no code is known to belong to a turn. */
  static get isSupported(): boolean {
    return currentScope?.isMissing !== true;
  }

  /**
   * Returns the finished turn of `actor` that started the running code. Returns undefined if that turn is still
   * running, or if no turn of `actor` started the code.
   */
  static endedOf(actor: object): TurnScope | undefined {
    const scope = currentScope?.getStore();
    return scope?.isOver && scope.actor === actor ? scope : undefined;
  }

  /** Calls the handler. Everything that it starts belongs to this scope. */
  run<R>(handler: () => R): R {
    return (currentScope ??= newAsyncVariable()).run(this, handler);
  }

  /**
   * Allows code of this finished turn to act as part of the turn that is running now.
   *
   * @throws {TypeError} If this turn has failed, or no turn is running.
   */
  admit(action: string, isTurnRunning: boolean): void {
    if (this.hasSucceeded && isTurnRunning) return this.onLateUse?.();
    throw new TypeError(
      `Cannot ${action}: the turn of "${this.messageType}", which started this code, has ` +
        `${this.hasSucceeded ? "ended" : "failed"}. ${LATE_USE_CAUSES}`,
    );
  }
}
