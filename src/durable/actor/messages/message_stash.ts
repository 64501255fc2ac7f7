/**
 * The messages that a durable actor has taken from its mailbox, and must handle later or pass on.
 * @module
 */

import type { LateReply } from "../../../actor/late_reply.ts";
import type { AnyMessage } from "../../../actor/message.ts";
import { DEFERRED_MESSAGES_MAX } from "../limits.ts";
import { type Delivery, isUnawaited } from "../../../keyed/delivery.ts";
import type { EntityHost } from "../entity_host.ts";
import { notStoredError } from "../turn/turn_errors.ts";

/** A message, with the reply that its sender waits for. */
export interface PendingMessage {
  readonly received: AnyMessage | Delivery;
  readonly late: LateReply<unknown>;
}

/**
 * A message that an actor sends to itself, either to wake up, or to pass the failure of a repeated turn to supervision.
 */
export class SelfReminder {
  readonly type: string;
  readonly failure: { readonly error: unknown } | undefined;

  constructor(type: string, failure?: { readonly error: unknown }) {
    this.type = type;
    this.failure = failure;
  }
}

/** Gives an error to the sender of a message, and reports it if the sender waits for no reply. */
export function rejectPendingMessage(
  host: EntityHost,
  entityId: string,
  { late, received }: PendingMessage,
  error: unknown,
): void {
  if (isUnawaited(received)) host.dropped(entityId, "doSend", received, error);
  late.reject(error);
}

/**
 * An ordered buffer for the messages that an actor cannot finish in their own turn. A message is _rolled back_ if its
 * turn was not stored and must run again. It is _deferred_ while an overdue timer waits for an earlier tell. It is
 * _forwarded_ if another instance of the actor must handle it. Most actors never need a stash.
 */
export class MessageStash {
  readonly #host: EntityHost;
  readonly #entityId: string;
  readonly #handle: (received: AnyMessage | Delivery) => unknown;
  #rolledBack: PendingMessage[] | undefined;
  #deferred: PendingMessage[] | undefined;
  #forwarded: Set<Promise<unknown>> | undefined;
  #redoing: PendingMessage | undefined;

  /** `handle` handles a message as if it came from the mailbox. */
  constructor(host: EntityHost, entityId: string, handle: (received: AnyMessage | Delivery) => unknown) {
    this.#host = host;
    this.#entityId = entityId;
    this.#handle = handle;
  }

  /** Whether {@linkcode MessageStash.redo} must be called before any other message is handled. */
  get isDue(): boolean {
    return this.#rolledBack !== undefined;
  }

  /** Whether new messages must be deferred behind earlier ones. */
  get isDeferring(): boolean {
    return this.#deferred !== undefined;
  }

  /** Whether no further message can be deferred. */
  get isFull(): boolean {
    return this.#deferred !== undefined && this.#deferred.length >= DEFERRED_MESSAGES_MAX;
  }

  /** The reply of the message that is being handled again, if there is one. */
  get currentReply(): LateReply<unknown> | undefined {
    return this.#redoing?.late;
  }

  /** Queues a message to be handled again before any other. */
  rollBack(message: PendingMessage): void {
    this.#scheduleRedo().push(message);
  }

  /** Defers messages until `ready` resolves. If it rejects, they are refused. */
  deferUntil(ready: Promise<void>): void {
    const deferred: PendingMessage[] = this.#deferred = [];
    ready.then(() => this.#deferred === deferred && this.#scheduleRedo(), (cause) => {
      // While the shard closes, the actor handles its deferred messages as it stops.
      if (this.#deferred !== deferred || this.#host.isClosing) return;
      this.#deferred = undefined;
      for (const message of deferred) this.refuse(message, cause);
    });
  }

  defer(message: PendingMessage): void {
    this.#deferred!.push(message);
  }

  /** Rejects a message with an error that says it had no effect. */
  refuse(message: PendingMessage, cause: unknown): void {
    const error = notStoredError(this.#entityId, message.received, { kind: "refused", cause });
    rejectPendingMessage(this.#host, this.#entityId, message, error);
  }

  /** Whether a forwarded message still waits for its reply. */
  get isForwarding(): boolean {
    return (this.#forwarded?.size ?? 0) > 0;
  }

  /** Sends a message to the actor's successor, on this node or another. */
  forward(message: PendingMessage): void {
    const { late, received } = message;
    const forwarded = this.#forwarded ??= new Set();
    const replied = this.#host.redeliver(this.#entityId, received, late.signal)
      .then((reply) => late.resolve(reply), (error) => rejectPendingMessage(this.#host, this.#entityId, message, error))
      .finally(() => forwarded.delete(replied));
    forwarded.add(replied);
  }

  /**
   * Handles the rolled-back and deferred messages in order. If a turn is rolled back again meanwhile, the actor calls
   * this method recursively, so that its message is handled before the remaining ones.
   */
  async redo(): Promise<void> {
    const outerMessage = this.#redoing;
    for (const next of this.#takeAll()) {
      const { late, received } = this.#redoing = next;
      if (late.signal.aborted) {
        // The hooks of `around` still wait for it.
        late.reject(late.signal.reason);
        continue;
      }
      try {
        const reply = await this.#handle(received);
        if (reply !== late) late.resolve(reply);
      } catch (error) {
        if (!late.isWanted) this.#host.notify(this.#entityId, new SelfReminder(received.type, { error }));
        late.reject(error);
      }
    }
    this.#redoing = outerMessage;
  }

  /**
   * Settles all stashed messages, because the actor is stopping. If its shard `isClosing`, no successor can take them.
   * Calls `onOnlyRelaying` once the successor has the remaining messages, and only their replies must still be relayed.
   */
  async finish(isClosing: boolean, onOnlyRelaying: () => void): Promise<void> {
    while (this.isDue || this.isDeferring) {
      if (isClosing) await this.redo();
      // A successor may be running already, and only one instance may write.
      else for (const message of this.#takeAll()) this.forward(message);
      await this.#host.gate.idle();
    }
    if (!this.#forwarded?.size) return;
    const replied = Promise.allSettled(this.#forwarded);
    await Promise.race([replied, this.#host.awaitRedeliveries(this.#entityId).then(onOnlyRelaying)]);
    await replied;
  }

  /** Wakes the actor, so that it calls `redo`. Returns the mutable list of rolled-back messages. */
  #scheduleRedo(): PendingMessage[] {
    if (this.#rolledBack !== undefined) return this.#rolledBack;
    this.#host.notify(this.#entityId, new SelfReminder("~redo"));
    return this.#rolledBack = [];
  }

  #takeAll(): PendingMessage[] {
    const taken = [...this.#rolledBack ?? [], ...this.#deferred ?? []];
    this.#rolledBack = this.#deferred = undefined;
    return taken;
  }
}
