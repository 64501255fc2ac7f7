/**
 * Short-lived actors, and messages that arrive after their actor has ended.
 * @module
 */

import { Actor, type ActorSystem, type Addr, type Context, type Message } from "@cinema/cinema";

interface Touch extends Message {
  readonly type: "touch";
}

class Session extends Actor<Touch> {
  touch(): void {}
}

interface Visit extends Message {
  readonly type: "visit";
}

/** The interval between actions, in ms. */
const VISIT_MS = 250;
/** How many sessions there are. */
const SESSIONS = 12;
/** After this many visits a session ends, and another one begins. */
const TURNOVER = 8;

class Sessions extends Actor<Visit> {
  #sessions: Addr<Touch>[] = [];
  #visits = 0;
  #number = 0;

  override started(ctx: Context<Visit>): void {
    for (let i = 0; i < SESSIONS; i++) this.#begin(ctx);
    ctx.runInterval(VISIT_MS, { type: "visit" });
  }

  visit(_: Visit, ctx: Context<Visit>): void {
    for (const session of this.#sessions) if (Math.random() < 0.4) session.doSend({ type: "touch" });
    if (++this.#visits % TURNOVER !== 0) return;
    const oldest = this.#sessions.shift()!;
    ctx.stopChild(oldest);
    this.#begin(ctx);
    // This message is sent to a session that is ending, so it becomes a dead letter.
    oldest.doSend({ type: "touch" });
  }

  #begin(ctx: Context<Visit>): void {
    this.#sessions.push(ctx.spawnChild(() => new Session(), { name: `session-${++this.#number}` }));
  }
}

/** Starts the sessions. */
export function startSessions(system: ActorSystem): void {
  system.spawn(() => new Sessions(), { name: "sessions" });
}
