/**
 * Reports the tabs of a gateway to the owners of the actors that have an `onPresence`.
 * @module
 */

import {
  codeOf,
  type EntitiesInternals,
  kindOf,
  PRESENCE_ENTRIES_MAX,
  PRESENCE_GAP_MS,
  shortId,
  type Tab,
  TAB_REPORT_MS,
  type TabReport,
} from "../durable/spi.ts";
import { Delay, ignore, warnOnce } from "../spi.ts";
import { REPORT_RETRY_MS } from "./limits.ts";

/** The tabs of this gateway at one actor. */
interface Room {
  readonly handler: string;
  /** One for each subscription, so an id may occur twice. */
  readonly tabs: Set<Tab>;
  /** The wait for the next report, which a change ends. */
  idle?: Delay;
  /** The wait in which changes gather. */
  pause?: Delay;
}

/** Each report has all tabs at its actor, and is repeated while there are any, so a lost one does no harm. */
export class TabReporter {
  readonly #internals: EntitiesInternals;
  readonly #gateway: string = shortId();
  /** By stream. */
  readonly #rooms: Map<string, Room> = new Map();
  #isFrozen = false;
  #isClosed = false;

  constructor(internals: EntitiesInternals) {
    this.#internals = internals;
  }

  /** Lists a tab at an actor, until the returned function is called. */
  add(stream: string, handler: string, { id, text }: Pick<Tab, "id" | "text">): () => void {
    const tab = { id, text, gateway: this.#gateway, since: this.#internals.now() };
    const room: Room = this.#rooms.get(stream) ?? { handler, tabs: new Set() };
    room.tabs.add(tab);
    room.idle?.end();
    if (!this.#rooms.has(stream)) this.#keepReporting(stream, room).catch(ignore("A failed report is repeated"));
    return () => {
      if (this.#isFrozen) return;
      room.tabs.delete(tab);
      room.idle?.end();
    };
  }

  /** Keeps listing the tabs that leave from now on, because it is the closing gateway that sends them away. */
  freeze(): void {
    this.#isFrozen = true;
  }

  /** Falls silent. The tabs then count as those of a lost gateway, which have longer to come back than closed ones. */
  close(): void {
    this.#isClosed = true;
    for (const { idle, pause } of this.#rooms.values()) {
      idle?.end();
      pause?.end();
    }
  }

  async #keepReporting(stream: string, room: Room): Promise<void> {
    const { clock, isClosed } = this.#internals;
    this.#rooms.set(stream, room);
    while (!this.#isClosed && !isClosed()) {
      room.idle?.end();
      room.idle = new Delay(clock, TAB_REPORT_MS);
      const wasEmpty = room.tabs.size === 0;
      const isReported = await this.#report(stream, room);
      if (this.#isClosed || (wasEmpty && room.tabs.size === 0)) break;
      room.pause = new Delay(clock, isReported ? PRESENCE_GAP_MS : REPORT_RETRY_MS);
      await room.pause.over;
      if (isReported) await room.idle.over;
    }
    room.idle?.end();
    this.#rooms.delete(stream);
  }

  async #report(stream: string, { handler, tabs }: Room): Promise<boolean> {
    // One tab beyond the limit shows that the list is not complete.
    const listed = new Map<string, Tab>();
    for (const tab of tabs) if (listed.set(tab.id, tab).size > PRESENCE_ENTRIES_MAX) break;
    const report: TabReport = {
      name: "attendance.report",
      handler,
      gateway: this.#gateway,
      tabs: [...listed.values()],
    };
    try {
      await this.#internals.routes.operate(stream, report, { timeout: TAB_REPORT_MS });
      return true;
    } catch (error) {
      // An owner that cannot be reached is reported as `follow-failed`, for the list that the pages see.
      if (codeOf(error) === "not-a-workflow") warnOfUnsupported(kindOf(stream));
      return false;
    }
  }
}

function warnOfUnsupported(kind: string): void {
  const text = `Cannot tell "${kind}" who is present: onPresence needs a durable actor, but a node hosts the kind in ` +
    "memory, or runs an older release of Cinema.";
  warnOnce("presence-failed", kind, text);
}
