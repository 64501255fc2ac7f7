/**
 * Finds messages that an async function has received after it has lost a race. The engine cannot tell which async
 * function has called a `receive`, so it cannot withhold the message. But it can detect the loss afterwards: the
 * message has only fulfilled the loser, nothing has used that promise since, and another `receive` waits for it.
 *
 * Only kinds that are not strict need this. Frozen.
 * @module
 */

import type { AnyMessage } from "../../../message.ts";
import type { Selector } from "../history/commands.ts";
import { selects } from "../history/inbox.ts";
import { type Contest, type ParticipantWatcher, RaceParticipant, type Thenable } from "./race_participant.ts";

/** Why such a message is reported. */
export const LOST_TO_RACE: string =
  "The message has gone to an async function that had lost a race, while another receive() " +
  "waits for it: give the receive() a timeout, or call the function once and race its promise again";

/** An execution of the code. */
export interface LostMessagesHost {
  /** Whether the code is running. */
  readonly isActive: boolean;
}

/** A message that has done nothing but fulfil promises which had lost their races. */
interface Suspect {
  readonly message: AnyMessage;
  readonly losers: readonly RaceParticipant[];
}

/** Finds the messages that the losers of a plain race have received in one execution of a workflow's code. */
export class LostMessages implements ParticipantWatcher {
  readonly #host: LostMessagesHost;
  /** The message of this activation, until the code uses it. */
  #unused: AnyMessage | undefined;
  /** The promises that were fulfilled in this activation, after they had lost a race. */
  #losers: RaceParticipant[] | undefined;
  #suspects: Suspect[] | undefined;
  #found: string[] | undefined;

  constructor(host: LostMessagesHost) {
    this.#host = host;
  }

  /** A promise enters a race. Returns what the race gets in its place. */
  enter(promise: Promise<unknown>, race: Contest): Thenable {
    return RaceParticipant.enter(promise, race, this);
  }

  lost(participant: RaceParticipant): void {
    if (this.#host.isActive) (this.#losers ??= []).push(participant);
  }

  /** The code gets a message. */
  received(message: AnyMessage): void {
    this.#unused = message;
  }

  /** The code has replied, or has asked for anything but another message. */
  used(): void {
    this.#unused = undefined;
  }

  /** After an activation: judges the suspects by the `receive` calls that are waiting. */
  judge(pending: { waitingSelectors(): readonly Selector[] }): void {
    if (this.#losers && this.#unused) (this.#suspects ??= []).push({ message: this.#unused, losers: this.#losers });
    this.#unused = this.#losers = undefined;
    if (!this.#suspects?.length) return;
    const waiting = pending.waitingSelectors();
    this.#suspects = this.#suspects.filter(({ message, losers }) => {
      if (losers.some(({ hasLost }) => !hasLost)) return false;
      const isMissed = waiting.some((selector) => selects(selector, message));
      if (isMissed) (this.#found ??= []).push(message.type);
      return !isMissed;
    });
  }

  /** The types of the messages that were found to be lost since the last call. */
  take(): string[] {
    return this.#found?.splice(0) ?? [];
  }
}
