/**
 * Tells one actor who is present, from the arrival of its first tab until it knows that the last has left.
 * @module
 */

import type { Clock } from "../../clock.ts";
import { isRejection } from "../../errors.ts";
import { backoffMs } from "../../internal/waiting/backoff.ts";
import { Delay } from "../../internal/waiting/delay.ts";
import type { AnyMessage } from "../../message.ts";
import { UnhandledMessageError } from "../../message_errors.ts";
import { markConditional } from "../actor/messages/delivery.ts";
import { NOTICE_RETRY, PRESENCE_ENTRIES_MAX, PRESENCE_GAP_MS } from "../common/limits.ts";
import type { Turn } from "../store/turn.ts";
import { type Tab, type TabReport, Tabs } from "./tabs.ts";

/** What the next owner needs in order to go on. It is stored as JSON. */
export interface RoomRecord {
  readonly handler: string;
  readonly tabs: readonly Tab[];
  /** Whether the actor has had a state since the first tab came. If it has none now, it was deleted. */
  readonly hasExisted: boolean;
}

/** What a room needs of its shard. */
export interface RoomHost {
  readonly clock: Clock;
  /** Resolves when the store has said that this node still has the shard. */
  confirm(): Promise<void>;
  /** Stores the text of the room's record, or deletes it. */
  save(text: string | undefined): Promise<void>;
  send(notice: AnyMessage): Promise<unknown>;
  /** A notice has failed, and will be sent again. */
  failed(error: unknown): void;
  /** The room has ended, and takes no more reports. */
  emptied(): void;
}

/** Has one notice under way at a time, which always has the latest list. */
export class Room {
  readonly #host: RoomHost;
  readonly #tabs: Tabs;
  #handler: string;
  #hasExisted: boolean;
  /** The texts of the record that the store has, and of the list that the actor has, as far as they are known. */
  #saved: string | undefined;
  #told: string | undefined;
  /** The wait for the next change, and the pause after a notice. */
  #idle: Delay;
  #pause: Delay | undefined;
  #isClosed = false;

  constructor(host: RoomHost, { handler, tabs, hasExisted }: RoomRecord) {
    this.#host = host;
    this.#handler = handler;
    this.#hasExisted = hasExisted;
    this.#tabs = new Tabs(tabs, host.clock.now());
    this.#idle = this.#untilNextEnd();
  }

  /** Takes the report of a gateway. */
  report(report: TabReport): void {
    this.#handler = report.handler;
    this.#tabs.report(report, this.#host.clock.now());
    this.#idle.end();
  }

  /** A turn of the actor was stored. An actor that is created again after its deletion needs the list again. */
  stored({ isDeleted, state, events }: Turn): void {
    if (!isDeleted && state === undefined && events === undefined) return;
    if (isDeleted) this.#told = undefined;
    if (this.#told === undefined) this.#idle.end();
    this.#noteExistence();
  }

  /** Keeps the actor informed, until the room is empty or closed. It never rejects. */
  async run(): Promise<void> {
    const { clock } = this.#host;
    for (let failures = 0;;) {
      if (failures === 0) await this.#idle.over;
      if (this.#isClosed) return;
      try {
        if (this.#tabs.nextEnd <= clock.now()) await this.#host.confirm();
        if (this.#isClosed) return;
        this.#tabs.expire(clock.now());
        this.#idle.end();
        this.#idle = this.#untilNextEnd();
        await this.#update(this.#tabs.all.slice(0, PRESENCE_ENTRIES_MAX + 1));
        if (this.#tabs.all.length === 0) return this.#host.emptied();
        failures = 0;
      } catch (error) {
        failures++;
        if (!this.#isClosed) this.#host.failed(error);
      }
      if (this.#isClosed) return;
      this.#pause = new Delay(clock, failures === 0 ? PRESENCE_GAP_MS : backoffMs(failures, NOTICE_RETRY));
      await this.#pause.over;
    }
  }

  /** Leaves the rest to the next owner. */
  close(): void {
    this.#isClosed = true;
    this.#idle.end();
    this.#pause?.end();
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
