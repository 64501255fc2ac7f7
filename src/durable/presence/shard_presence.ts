/**
 * Tracks browser tab presence for the actors of one shard. The records are stored with the shard's indexes (see
 * `index/layout.ts`), so that an actor learns that all tabs have left even if every process died meanwhile.
 * @module
 */

import type { ClockTimer } from "../../base/clock.ts";
import { textOf } from "../../base/data/error_text.ts";
import type { Runtime } from "../../actor/runtime/life/runtime.ts";
import { ignore } from "../../base/waiting/ignore.ts";
import type { HostedKind } from "../actor/hosted_kind.ts";
import type { PresenceTracker } from "../shard/features.ts";
import { mailboxClosedError } from "../../keyed/actors/loaded_actors.ts";
import type { IndexStore } from "../index/index_store.ts";
import type { Turn } from "../../store/turn.ts";
import { entityIdOf, keyOf, kindOf } from "../../keyed/entity_id.ts";
import { NOTIFICATION_RETRY } from "./limits.ts";
import { PresenceNotifier, type PresenceRecord } from "./presence_notifier.ts";
import type { NotificationCheck, TabReport } from "./tabs.ts";

/** Tells the actors of one shard which tabs are present, with a {@linkcode PresenceNotifier} for each that has any. */
export class ShardPresence implements PresenceTracker {
  readonly #store: IndexStore;
  readonly #runtime: Runtime;
  /** The notifiers, by actor name (`kind/key`). */
  readonly #notifiers: Map<string, PresenceNotifier> = new Map();
  /** For each kind, a promise that resolves when its stored presence records have been loaded. */
  readonly #restored: Map<string, Promise<void>> = new Map();
  /** For each kind whose load has failed, the timer that retries the load. */
  readonly #restoreRetryTimers: Map<string, ClockTimer> = new Map();
  #shutdownListener: Disposable | undefined;
  #isClosed = false;

  constructor(store: IndexStore, runtime: Runtime) {
    this.#store = store;
    this.#runtime = runtime;
  }

  host(kind: HostedKind): void {
    if (kind.isBuiltIn) return;
    const restored = this.#restore(kind.name);
    this.#restored.set(kind.name, restored);
    restored.catch(() => {
      if (this.#isClosed) return;
      this.#restoreRetryTimers.set(
        kind.name,
        this.#runtime.timers.schedule(NOTIFICATION_RETRY.minMs, () => this.host(kind)),
      );
      this.#closeWithSystem();
    });
  }

  /** Applies a gateway's report of its tabs, and resolves to the id of the actor's notifier, if there is one. */
  async report(entityId: string, report: TabReport): Promise<string | undefined> {
    await this.#restored.get(kindOf(entityId));
    if (this.#isClosed) throw mailboxClosedError(entityId, "its shard is closing");
    if (!this.#notifiers.has(entityId) && report.tabs.length > 0) {
      this.#startNotifier(entityId, { handler: report.handler, tabs: [], hasExisted: false });
    }
    const notifier = this.#notifiers.get(entityId);
    notifier?.report(report);
    return notifier?.id;
  }

  /** Resolves to whether the actor has been notified of the reports that the notifier `id` received. */
  async check(entityId: string, { room: id }: NotificationCheck): Promise<boolean> {
    const notifier = this.#notifiers.get(entityId);
    return notifier?.id === id && await notifier.whenNotified();
  }

  stored(turn: Turn): void {
    if (this.#notifiers.size > 0) this.#notifiers.get(turn.entityId)?.stored(turn);
  }

  close(): void {
    this.#isClosed = true;
    this.#shutdownListener?.[Symbol.dispose]();
    for (const retry of this.#restoreRetryTimers.values()) retry.cancel();
    for (const notifier of this.#notifiers.values()) notifier.close();
  }

  /** Closes this tracker when the actor system shuts down, so that its timers do not keep the process alive. */
  #closeWithSystem(): void {
    if (this.#isClosed) return;
    const listener = { heard: ignore("Only the end matters"), closed: () => this.close() };
    this.#shutdownListener ??= this.#runtime.events.listenForTroubles(listener);
  }

  async #restore(kind: string): Promise<void> {
    const records = await this.#store.presenceOf(kind);
    for (const [key, text] of records) this.#startNotifier(entityIdOf(kind, key), JSON.parse(text));
  }

  #startNotifier(entityId: string, record: PresenceRecord): void {
    this.#closeWithSystem();
    if (this.#isClosed) return;
    const store = this.#store;
    const { timers, reports } = this.#runtime;
    const notifier = new PresenceNotifier({
      clock: timers,
      confirm: () => store.commit(),
      save: (text) => store.commit(store.writes().presence(kindOf(entityId), keyOf(entityId), text)),
      send: (notice) => store.shard.actors.send(entityId, notice, { timeout: Infinity }),
      failed(error) {
        const message = `Cannot tell /${entityId} who is present, and will try again: ${textOf(error)}`;
        reports.log({ level: "error", code: "presence-failed", subject: kindOf(entityId), message, error });
      },
      emptied: () => this.#notifiers.delete(entityId),
    }, record);
    this.#notifiers.set(entityId, notifier);
    notifier.run().catch(ignore("It reports its own failures"));
  }
}
