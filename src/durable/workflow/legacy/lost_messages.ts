/**
 * Finds messages that an async function has received after it has lost a race. The engine cannot tell which async
 * function has called a `receive`, so it cannot withhold the message. But it can detect the loss afterwards: the
 * message has only fulfilled the loser, nothing has used that promise since, and another `receive` waits for it.
 *
 * Only non-strict kinds need this module. Do not change its behaviour.
 * @module
 */

import type { AnyMessage } from "../../../message.ts";
import type { Selector } from "../history/commands.ts";
import { selectorMatches } from "../history/inbox.ts";
import { type CombinatorCall, type ParticipantWatcher, RaceParticipant, type Thenable } from "./race_participant.ts";

/** The error text for a message that was consumed by the loser of a race. */
export const LOST_TO_RACE: string =
  "The message has gone to an async function that had lost a race, while another receive() " +
  "waits for it: give the receive() a timeout, or call the function once and race its promise again";

export interface LostMessagesHost {
  /** Whether the code is running. */
  readonly isActive: boolean;
}

/** A message that has done nothing but fulfil promises which had lost their races. */
interface PossiblyLostMessage {
  readonly message: AnyMessage;
  readonly losers: readonly RaceParticipant[];
}

/** Finds the messages that the losers of a plain race have received in one execution of a workflow's code. */
export class LostMessages implements ParticipantWatcher {
  readonly #host: LostMessagesHost;
  /** The message just delivered, until the code replies or issues a command other than `receive`. */
  #unusedMessage: AnyMessage | undefined;
  /** The promises that had already lost a race, and were fulfilled since the code last resumed. */
  #losers: RaceParticipant[] | undefined;
  #suspects: PossiblyLostMessage[] | undefined;
  #lostMessageTypes: string[] | undefined;

  constructor(host: LostMessagesHost) {
    this.#host = host;
  }

  /** Tracks a promise that is passed to a combinator, and returns the thenable to use in its place. */
  enter(promise: Promise<unknown>, race: CombinatorCall): Thenable {
    return RaceParticipant.enter(promise, race, this);
  }

  lost(participant: RaceParticipant): void {
    if (this.#host.isActive) (this.#losers ??= []).push(participant);
  }

  /** Records the message that is about to be delivered to the code. */
  received(message: AnyMessage): void {
    this.#unusedMessage = message;
  }

  /** Marks the last message as used, because the code replied or issued a command other than `receive`. */
  used(): void {
    this.#unusedMessage = undefined;
  }

  /**
   * Called when the code blocks. Looks for messages that have only fulfilled promises which had lost their races. Such
   * a message counts as lost once another pending `receive` would have taken it.
   */
  findLost(pending: { waitingSelectors(): readonly Selector[] }): void {
    if (this.#losers && this.#unusedMessage) {
      (this.#suspects ??= []).push({ message: this.#unusedMessage, losers: this.#losers });
    }
    this.#unusedMessage = this.#losers = undefined;
    if (!this.#suspects?.length) return;
    const waiting = pending.waitingSelectors();
    this.#suspects = this.#suspects.filter(({ message, losers }) => {
      if (losers.some(({ hasLost }) => !hasLost)) return false;
      const isMissed = waiting.some((selector) => selectorMatches(selector, message));
      if (isMissed) (this.#lostMessageTypes ??= []).push(message.type);
      return !isMissed;
    });
  }

  /** The types of the messages that were found to be lost since the last call. */
  take(): string[] {
    return this.#lostMessageTypes?.splice(0) ?? [];
  }
}
