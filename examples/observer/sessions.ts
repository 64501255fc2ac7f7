/**
 * Short-lived actors, and messages that arrive after their actor has ended.
 * @module
 */

import { type ActorSystem, type AddrOf, type ContextOf, MethodActor, tell } from "@cinema/cinema";

class Session extends MethodActor {
  touch(): void {}
}

/** The interval between actions, in ms. */
const VISIT_MS = 250;
/** How many sessions there are. */
const SESSIONS = 12;
/** After this many visits a session ends, and another one begins. */
const TURNOVER = 8;

class Sessions extends MethodActor {
  #sessions: AddrOf<Session>[] = [];
  #visits = 0;
  #number = 0;

  override started(ctx: ContextOf<Sessions>): void {
    for (let i = 0; i < SESSIONS; i++) this.#begin(ctx);
    ctx.runInterval(VISIT_MS, { type: "visit" });
  }

  visit(_: object, ctx: ContextOf<Sessions>): void {
    for (const session of this.#sessions) if (Math.random() < 0.4) tell(session).touch();
    if (++this.#visits % TURNOVER !== 0) return;
    const oldest = this.#sessions.shift()!;
    ctx.stopChild(oldest);
    this.#begin(ctx);
    // This message is sent to a session that is ending, so it becomes a dead letter.
    tell(oldest).touch();
  }

  #begin(ctx: ContextOf<Sessions>): void {
    this.#sessions.push(ctx.spawnChild(() => new Session(), { name: `session-${++this.#number}` }));
  }
}

/** Starts the sessions. */
export function startSessions(system: ActorSystem): void {
  system.spawn(() => new Sessions(), { name: "sessions" });
}
