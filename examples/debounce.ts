/**
 * A debounce with a longest delay, as a module to copy. A document is sent to a search index 5 s after its last edit,
 * but no later than a minute after the first edit that is still waiting. The timer and the deadline survive a restart.
 *
 * @module
 */

import { type DurableContextOf, DurableMethodActor } from "@cinema/cinema/durable";

type Update = { key: string; text: string; version: number };

/** Replace this with your client. The index must ignore a version that is not newer, because an update can be late. */
function updateSearchIndex(update: Update, signal: AbortSignal): Promise<void> {
  signal.throwIfAborted();
  console.log("Indexing", update);
  return Promise.resolve();
}

const QUIET_MS = 5_000;
const LONGEST_MS = 60_000;

/** Host it with the initial state `{ text: "", version: 0, deadline: null }`. */
export class Doc extends DurableMethodActor<{ text: string; version: number; deadline: number | null }> {
  edit({ text }: { text: string }, ctx: DurableContextOf<Doc>): void {
    this.state.text = text;
    // The version follows the clock, because a plain counter would go back when you restore a backup.
    this.state.version = Math.max(this.state.version + 1, ctx.now);
    this.state.deadline ??= ctx.now + LONGEST_MS;
    const delay = Math.min(QUIET_MS, this.state.deadline - ctx.now);
    ctx.runLater(delay, { type: "endBurst" }); // replaces the timer of the previous edit
  }
  /** This is not part of `index`, whose failure would keep the old deadline, so that every edit would fire at once. */
  endBurst(_: object, ctx: DurableContextOf<Doc>): void {
    this.state.deadline = null;
    ctx.runLater(0, { type: "index" });
  }
  /** A failure is retried with the latest text. Keep the timeout short, because edits wait meanwhile. */
  async index(_: object, ctx: DurableContextOf<Doc>): Promise<void> {
    const { text, version } = this.state;
    await updateSearchIndex({ key: ctx.key, text, version }, AbortSignal.timeout(2_000));
  }
}
