/**
 * Tells one actor who is present, from the arrival of its first tab until it knows that the last has left.
 *
 * A list is stored before the actor gets it, and the next owner begins with the stored one. So once the actor has got a
 * tab, no owner gives it an older list. A gateway holds the calls of a tab back until then.
 * @module
 */

import type { Clock } from "../../clock.ts";
import { isRejection } from "../../errors.ts";
import { backoffMs } from "../../internal/waiting/backoff.ts";
import { Delay } from "../../internal/waiting/delay.ts";
import type { AnyMessage } from "../../message.ts";
import { MailboxClosedError, MailboxFullError, UnhandledMessageError } from "../../message_errors.ts";
import { markConditional } from "../actor/messages/delivery.ts";
import { NotStoredError, StoreLostError } from "../common/errors.ts";
import { PRESENCE_ENTRIES_MAX, PRESENCE_GAP_MS } from "../common/limits.ts";
import { shortId } from "../feed/short_id.ts";
import type { Turn } from "../store/turn.ts";
import { NOTICE_RETRY } from "./limits.ts";
import { RoundResults } from "./round_results.ts";
import { PresentTabs, type Tab, type TabReport } from "./tabs.ts";

/** What the next owner needs in order to go on. It is stored as JSON. */
export interface RoomRecord {
  readonly handler: string;
  readonly tabs: readonly Tab[];
  /** Whether the actor has had a state since the first tab came. If it has none now, it was deleted. */
  readonly hasExisted: boolean;
}

/** What a {@linkcode PresenceNotifier} needs of its shard. */
export interface PresenceNotifierHost {
  readonly clock: Clock;
  /** Resolves when the store has said that this node still has the shard. */
  confirm(): Promise<void>;
  /** Stores the text of the notifier's {@linkcode RoomRecord}, or deletes it. */
  save(text: string | undefined): Promise<void>;
  send(notice: AnyMessage): Promise<unknown>;
  /** A notice has failed, and will be sent again. */
  failed(error: unknown): void;
  /** The notifier has ended, and takes no more reports. */
  emptied(): void;
}

/** Tells one actor which tabs are present. It sends one notice at a time, with the latest list. */
export class PresenceNotifier {
  /** Tells a gateway whether this is still the notifier that has taken its report. */
  readonly id: string = shortId();
  readonly #host: PresenceNotifierHost;
  readonly #tabs: PresentTabs;
  #handler: string;
  #hasExisted: boolean;
  /** The texts of the record that the store has, and of the list that the actor has, as far as they are known. */
  #saved: string | undefined;
  #told: string | undefined;
  readonly #rounds: RoundResults<true> = new RoundResults();
  /** The wait for the next change, the pause after a notice, and the longer one after a failure. */
  #idle: Delay;
  #pause: Delay | undefined;
  #backoff: Delay | undefined;
  /** Whether a call has begun to wait since the last round began. */
  #isAwaited = false;
  #isClosed = false;

  constructor(host: PresenceNotifierHost, { handler, tabs, hasExisted }: RoomRecord) {
    this.#host = host;
    this.#handler = handler;
    this.#hasExisted = hasExisted;
    this.#tabs = new PresentTabs(tabs, host.clock.now());
    this.#idle = this.#untilNextEnd();
  }

  /** Takes the report of a gateway. */
  report(report: TabReport): void {
    this.#handler = report.handler;
    this.#tabs.report(report, this.#host.clock.now());
    this.#rounds.changed();
    this.#idle.end();
  }

  /** Resolves with whether the actor has got a list that reflects all reports so far. */
  told(): Promise<boolean> {
    this.#isAwaited = true;
    this.#backoff?.end();
    return this.#rounds.latest;
  }

  /** A turn of the actor was stored. An actor that is created again after its deletion needs the list again. */
  stored({ isDeleted, state, events }: Turn): void {
    if (!isDeleted && state === undefined && events === undefined) return;
    if (isDeleted) this.#told = undefined;
    if (this.#told === undefined) this.#idle.end();
    this.#noteExistence();
  }

  /** Keeps the actor informed, until no tab is left or the notifier is closed. It never rejects. */
  async run(): Promise<void> {
    const { clock } = this.#host;
    for (let failures = 0;;) {
      if (failures === 0) await this.#idle.over;
      if (this.#isClosed) return;
      this.#isAwaited = false;
      try {
        if (this.#tabs.nextEnd <= clock.now()) await this.#host.confirm();
        if (this.#isClosed) return;
        this.#tabs.expire(clock.now());
        this.#idle.end();
        this.#idle = this.#untilNextEnd();
        this.#rounds.begin();
        await this.#update(this.#tabs.all.slice(0, PRESENCE_ENTRIES_MAX + 1));
        this.#rounds.end(true);
        if (this.#tabs.all.length === 0) return this.#host.emptied();
        failures = 0;
      } catch (error) {
        failures++;
        this.#rounds.end(false);
        if (!this.#isClosed) this.#host.failed(error);
      }
      if (this.#isClosed) return;
      this.#pause = new Delay(clock, PRESENCE_GAP_MS);
      if (failures > 0 && !this.#isAwaited) this.#backoff = new Delay(clock, backoffMs(failures, NOTICE_RETRY));
      await Promise.all([this.#pause.over, this.#backoff?.over]);
    }
  }

  /** Leaves the rest to the next owner. */
  close(): void {
    this.#isClosed = true;
    this.#idle.end();
    this.#pause?.end();
    this.#backoff?.end();
    this.#rounds.close();
  }

  #untilNextEnd(): Delay {
    const { clock } = this.#host;
    return new Delay(clock, Math.max(0, this.#tabs.nextEnd - clock.now()));
  }

  /** The store has a record for as long as the actor may believe that somebody is present. */
  async #update(tabs: readonly Tab[]): Promise<void> {
    if (tabs.length > 0) await this.#save({ handler: this.#handler, tabs, hasExisted: this.#hasExisted });
    await this.#tell(tabs);
    if (tabs.length > 0) return;
    await this.#save(undefined);
    this.#hasExisted = false;
  }

  async #save(record: RoomRecord | undefined): Promise<void> {
    const text = record && JSON.stringify(record);
    if (text !== undefined && text === this.#saved) return;
    this.#saved = undefined;
    await this.#host.save(text);
    this.#saved = text;
  }

  async #tell(tabs: readonly Tab[]): Promise<void> {
    const list = `[${tabs.map(({ text }) => text).join()}]`;
    if (list === this.#told) return;
    this.#told = list;
    const values: unknown[] = JSON.parse(list).slice(0, PRESENCE_ENTRIES_MAX);
    const notice = { type: this.#handler, values, isComplete: values.length === tabs.length };
    try {
      await this.#host.send(markConditional(notice, (isStored) => this.#admits(isStored)));
    } catch (error) {
      const isHandlerRemoved = tabs.length === 0 && error instanceof UnhandledMessageError;
      if (isRejection(error) || isHandlerRemoved) return;
      this.#told = undefined;
      // A handler that is broken, or an actor that is held, must not keep calls from getting their own answers.
      if (!isUndelivered(error)) this.#rounds.end(true);
      throw error;
    }
  }

  /** Decides when it is the notice's turn, because the message before it may delete the actor. */
  #admits(isStored: boolean): boolean {
    if (isStored) this.#noteExistence();
    const isDeleted = !isStored && this.#hasExisted;
    if (isDeleted) this.#told = undefined;
    return !isDeleted;
  }

  #noteExistence(): void {
    if (!this.#hasExisted) this.#idle.end();
    this.#hasExisted = true;
  }
}

/** Whether a notice has failed through no fault of the actor. */
function isUndelivered(error: unknown): boolean {
  return [NotStoredError, StoreLostError, MailboxClosedError, MailboxFullError].some((type) => error instanceof type);
}
