/**
 * Notifies one actor of its presence list, from the arrival of the first tab until the last one has left.
 *
 * Each list is stored before it is delivered, and the next owner starts from the stored list. So once the actor has
 * seen a tab, no owner gives it an older list. A gateway delays a tab's calls until the actor has seen that tab.
 * @module
 */

import type { Clock } from "../../base/clock.ts";
import { isRejection } from "../../values/rejection.ts";
import { backoffMs } from "../../base/waiting/backoff.ts";
import { Delay } from "../../base/waiting/delay.ts";
import type { AnyMessage } from "../../actor/message.ts";
import { MailboxClosedError, MailboxFullError, UnhandledMessageError } from "../../actor/errors/message_errors.ts";
import { markConditional } from "../../keyed/delivery.ts";
import { NotStoredError, StoreLostError } from "../../keyed/errors.ts";
import { PRESENCE_ENTRIES_MAX, PRESENCE_GAP_MS } from "../limits.ts";
import { shortId } from "../feed/short_id.ts";
import type { Turn } from "../../store/turn.ts";
import { NOTIFICATION_RETRY } from "./limits.ts";
import { RoundResults } from "./round_results.ts";
import { PresentTabs, type Tab, type TabReport } from "./tabs.ts";
import { commonMeta, markMeta } from "../../actor/meta.ts";

/** An actor's presence state, stored as JSON so that the shard's next owner can continue from it. */
export interface PresenceRecord {
  readonly handler: string;
  readonly tabs: readonly Tab[];
  /**
   * Whether the actor has had a stored state since the first tab arrived. If it has had one and has none now, it was
   * deleted, and gets no notifications until it is created again.
   */
  readonly hasExisted: boolean;
}

export interface PresenceNotifierHost {
  readonly clock: Clock;
  /** Resolves when the store has confirmed that this node still owns the shard. */
  confirm(): Promise<void>;
  /** Stores the serialized {@linkcode PresenceRecord}, or deletes it if `text` is undefined. */
  save(text: string | undefined): Promise<void>;
  send(notification: AnyMessage): Promise<unknown>;
  /** Called when a notification has failed and will be retried. */
  failed(error: unknown): void;
  /** Called when the last tab has left. The notifier accepts no further reports. */
  emptied(): void;
}

/** Tells one actor which browser tabs are present. Sends one notification at a time, with the latest list. */
export class PresenceNotifier {
  /** Lets a gateway detect that the notifier which received its report has been replaced. */
  readonly id: string = shortId();
  readonly #host: PresenceNotifierHost;
  readonly #tabs: PresentTabs;
  #handler: string;
  #hasExisted: boolean;
  /** The JSON that was last stored, or undefined if that is unknown. */
  #savedJson: string | undefined;
  /** The JSON that was last delivered to the actor, or undefined if that is unknown. */
  #deliveredJson: string | undefined;
  /** The tabs of the last list that the actor has got, or that the previous owner has stored. */
  #notifiedTabs: readonly Tab[];
  readonly #rounds: RoundResults<true> = new RoundResults();
  /**
   * The three waits of the loop: `#idleDelay` until the next change or expiry, `#gapDelay` between two notifications,
   * and `#backoffDelay` after a failure.
   */
  #idleDelay: Delay;
  #gapDelay: Delay | undefined;
  #backoffDelay: Delay | undefined;
  /** Whether `whenNotified()` was called since the current loop iteration started. If so, the backoff is skipped. */
  #isAwaited = false;
  #isClosed = false;

  constructor(host: PresenceNotifierHost, { handler, tabs, hasExisted }: PresenceRecord) {
    this.#host = host;
    this.#handler = handler;
    this.#hasExisted = hasExisted;
    this.#notifiedTabs = tabs;
    this.#tabs = new PresentTabs(tabs, host.clock.now());
    this.#idleDelay = this.#delayUntilNextExpiry();
  }

  /** Applies a gateway's report of its tabs, and wakes the notification loop. */
  report(report: TabReport): void {
    this.#handler = report.handler;
    this.#tabs.report(report, this.#host.clock.now());
    this.#rounds.changed();
    this.#idleDelay.end();
  }

  /** Resolves to whether the actor has received a presence list that reflects all reports so far. */
  whenNotified(): Promise<boolean> {
    this.#isAwaited = true;
    this.#backoffDelay?.end();
    return this.#rounds.latest;
  }

  /** Called for each committed turn of the actor. An actor that is deleted and recreated needs the list again. */
  stored({ isDeleted, state, events }: Turn): void {
    if (!isDeleted && state === undefined && events === undefined) return;
    if (isDeleted) this.#deliveredJson = undefined;
    if (this.#deliveredJson === undefined) this.#idleDelay.end();
    this.#recordActorExists();
  }

  /** Keeps the actor informed, until no tab is left or the notifier is closed. It never rejects. */
  async run(): Promise<void> {
    const { clock } = this.#host;
    for (let failures = 0;;) {
      if (failures === 0) await this.#idleDelay.over;
      if (this.#isClosed) return;
      this.#isAwaited = false;
      try {
        if (this.#tabs.nextExpiry <= clock.now()) await this.#host.confirm();
        if (this.#isClosed) return;
        this.#tabs.expire(clock.now());
        this.#idleDelay.end();
        this.#idleDelay = this.#delayUntilNextExpiry();
        this.#rounds.begin();
        await this.#saveAndNotify(this.#tabs.all.slice(0, PRESENCE_ENTRIES_MAX + 1));
        this.#rounds.end(true);
        if (this.#tabs.all.length === 0) return this.#host.emptied();
        failures = 0;
      } catch (error) {
        failures++;
        this.#rounds.end(false);
        if (!this.#isClosed) this.#host.failed(error);
      }
      if (this.#isClosed) return;
      this.#gapDelay = new Delay(clock, PRESENCE_GAP_MS);
      if (failures > 0 && !this.#isAwaited) {
        this.#backoffDelay = new Delay(clock, backoffMs(failures, NOTIFICATION_RETRY));
      }
      await Promise.all([this.#gapDelay.over, this.#backoffDelay?.over]);
    }
  }

  /** Stops notifying. The shard's next owner continues from the stored record. */
  close(): void {
    this.#isClosed = true;
    this.#idleDelay.end();
    this.#gapDelay?.end();
    this.#backoffDelay?.end();
    this.#rounds.close();
  }

  #delayUntilNextExpiry(): Delay {
    const { clock } = this.#host;
    return new Delay(clock, Math.max(0, this.#tabs.nextExpiry - clock.now()));
  }

  /** Stores and delivers a list. The record is deleted only after the actor has been told that the list is empty. */
  async #saveAndNotify(tabs: readonly Tab[]): Promise<void> {
    if (tabs.length > 0) await this.#save({ handler: this.#handler, tabs, hasExisted: this.#hasExisted });
    await this.#notify(tabs);
    this.#notifiedTabs = tabs;
    if (tabs.length > 0) return;
    await this.#save(undefined);
    this.#hasExisted = false;
  }

  async #save(record: PresenceRecord | undefined): Promise<void> {
    const text = record && JSON.stringify(record);
    if (text !== undefined && text === this.#savedJson) return;
    this.#savedJson = undefined;
    await this.#host.save(text);
    this.#savedJson = text;
  }

  async #notify(tabs: readonly Tab[]): Promise<void> {
    const list = `[${tabs.map(({ text }) => text).join()}]`;
    if (list === this.#deliveredJson) return;
    this.#deliveredJson = list;
    const values: unknown[] = JSON.parse(list).slice(0, PRESENCE_ENTRIES_MAX);
    const notification = { type: this.#handler, values, isComplete: values.length === tabs.length };
    // A notification is about all tabs that are present or have just left, so it has only the meta that they share.
    markMeta(notification, commonMeta([...this.#notifiedTabs, ...tabs].map(({ meta }) => meta)));
    try {
      await this.#host.send(markConditional(notification, (isStored) => this.#shouldDeliver(isStored)));
    } catch (error) {
      const isHandlerRemoved = tabs.length === 0 && error instanceof UnhandledMessageError;
      if (isRejection(error) || isHandlerRemoved) return;
      this.#deliveredJson = undefined;
      // If the presence handler has failed, or the actor is held, count the round as done. The gateway delays a tab's
      // calls until then, and a broken presence handler must not block those calls.
      if (!isUndelivered(error)) this.#rounds.end(true);
      throw error;
    }
  }

  /** Whether to deliver a notification. Checked at dequeue time, since an earlier message may delete the actor. */
  #shouldDeliver(isStored: boolean): boolean {
    if (isStored) this.#recordActorExists();
    const isDeleted = !isStored && this.#hasExisted;
    if (isDeleted) this.#deliveredJson = undefined;
    return !isDeleted;
  }

  #recordActorExists(): void {
    if (!this.#hasExisted) this.#idleDelay.end();
    this.#hasExisted = true;
  }
}

/** Whether a notification failed because of the store or the mailbox, rather than in the actor's handler. */
function isUndelivered(error: unknown): boolean {
  return [NotStoredError, StoreLostError, MailboxClosedError, MailboxFullError].some((type) => error instanceof type);
}
