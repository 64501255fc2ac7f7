/**
 * Tells which async turn of a durable actor the running code belongs to, also after an `await` and when the turn is
 * over. Nothing shows whether a handler has left work running, so that work is kept out of later turns instead.
 * @module
 */

import { type AsyncVariable, newAsyncVariable } from "../../internal/async_variable.ts";

/** Made by the first async handler. */
let running: AsyncVariable<TurnScope> | undefined;

/** The async context of one call of an async handler. */
export class TurnScope {
  /** The instance of the user's class. */
  readonly actor: object;
  readonly messageType: string;
  isOver = false;
  /** The state that its code keeps if the turn has thrown and the actor has gone on with a copy. */
  discardedState: object | undefined;
  /** Called when its code uses the state after the turn. */
  onLateUse: (() => void) | undefined;

  constructor(actor: object, messageType: string) {
    this.actor = actor;
    this.messageType = messageType;
  }

  /** Whether the runtime has async contexts. Without them, no code is known to belong to a turn. */
  static get isSupported(): boolean {
    return running?.isMissing !== true;
  }

  /** The turn of `actor` that has started the running code, if that turn is over. */
  static endedOf(actor: object): TurnScope | undefined {
    const scope = running?.getStore();
    return scope?.isOver && scope.actor === actor ? scope : undefined;
  }

  /** Calls the handler. All that it starts belongs to this scope. */
  run<R>(handler: () => R): R {
    return (running ??= newAsyncVariable()).run(this, handler);
  }

  /** The error for what its code tries to do after the turn. */
  refusal(action: string): TypeError {
    return new TypeError(
      `Cannot ${action}: the turn of "${this.messageType}", which started this code, has ended. Await all work in ` +
        "the handler, or have it send the actor a message",
    );
  }
}
