/**
 * Lets the items of attached streams take turns with the messages of a busy mailbox.
 *
 * An item joins the mailbox like any turn, so that stops, drains and restarts need not know of it. It is also noted
 * here, and is then taken after the next message, ahead of its place. Its turn in the mailbox does nothing.
 * @module
 */

import { HAS_CONTEXTS } from "../../../base/platform/async_context.ts";
import type { Cell } from "../life/cell.ts";
import { enveloped, type LocalEnvelope, type Queued } from "../sending/envelope.ts";
import { currentSender } from "../sending/sender.ts";

/** The items that may pass the messages in one actor's mailbox. */
export class EarlyItems {
  readonly #cell: Cell;
  readonly #items: Set<Queued> = new Set();
  /** The streams that have had an item since the actor last sent a message to itself. */
  #upToDate: WeakSet<object> | undefined;
  /** How many items are taken before the next message. */
  #due = 0;

  constructor(cell: Cell) {
    this.#cell = cell;
  }

  /** Notes a message that is being sent to the actor. An item never passes one that the actor has sent to itself. */
  noteSend(): void {
    const sender = currentSender();
    if (sender === undefined ? !HAS_CONTEXTS && this.#cell.isBusy : sender === this.#cell) this.#upToDate = undefined;
  }

  /** Notes an item that is about to join the mailbox. */
  add(item: LocalEnvelope, stream: object): void {
    if (!this.#upToDate?.has(stream)) (this.#upToDate ??= new WeakSet()).add(stream);
    else if (this.#cell.mailbox.queued > 1) this.#items.add(item);
  }

  /** Notes an entry that was taken from the mailbox. */
  noteTaken(entry: Queued): void {
    if (this.#items.size > 0 && !this.#items.delete(entry) && enveloped(entry).turn === undefined) {
      this.#due = this.#items.size;
    }
  }

  /** Removes and returns the item whose turn it is, if any. */
  take(): Queued | undefined {
    if (this.#due === 0) return undefined;
    this.#due--;
    const [item] = this.#items;
    this.#items.delete(item!);
    return item;
  }
}
