/**
 * The loaded durable actors of a shard.
 * @module
 */

import type { Addr, SendResult, TrySendResult } from "../../actor/addr.ts";
import { cellOf } from "../../actor/runtime/sending/sending.ts";
import type { AnyMessage } from "../../actor/message.ts";
import type { EntityHost } from "../actor/entity_host.ts";
import { markUnawaited } from "../../keyed/delivery.ts";
import { OVERLOAD } from "../../keyed/limits.ts";
import type { Features } from "./features.ts";
import { refuseAddresses } from "../../keyed/message_addresses.ts";
import { kindOf } from "../../keyed/entity_id.ts";
import { type EntitySendOptions, LoadedActors } from "../../keyed/actors/loaded_actors.ts";

/** Stores the starts of a kind of workflows, if possible without their actors. */
export interface StartShortcut {
  /** Returns undefined if the actor has to get the message. */
  start(entityId: string, message: AnyMessage, options: EntitySendOptions | undefined): Promise<unknown> | undefined;
  /** Called before a new actor of the kind gets its first message. */
  spawned(entityId: string): void;
}

/** The loaded durable actors. They reply after their commit, and are told which messages have no waiting caller. */
export class DurableActors extends LoadedActors {
  /** By kind. */
  readonly shortcuts: Map<string, StartShortcut> = new Map();
  readonly #deferReply: Features["deferReply"];
  readonly #host: EntityHost;

  constructor(
    start: (entityId: string) => Addr<AnyMessage>,
    ended: (entityId: string) => void,
    { deferReply, host }: { readonly deferReply: Features["deferReply"]; readonly host: EntityHost },
  ) {
    super(start, ended);
    this.#deferReply = deferReply;
    this.#host = host;
  }

  override send(entityId: string, message: AnyMessage, options?: EntitySendOptions): Promise<unknown> {
    refuseAddresses(entityId, message);
    const shortcut = message.type === "start" ? this.shortcuts.get(kindOf(entityId)) : undefined;
    const reply = shortcut?.start(entityId, message, options) ?? super.send(entityId, message, options);
    if (options?.admitted !== undefined) this.#watchRemoteAsk(entityId, reply, options);
    return this.#deferReply(reply);
  }

  override find(entityId: string): Addr<AnyMessage> {
    const isNew = this.shortcuts.size > 0 && !this.isLoaded(entityId);
    const addr = super.find(entityId);
    if (isNew) this.shortcuts.get(kindOf(entityId))?.spawned(entityId);
    return addr;
  }

  override timedOut(entityId: string, timeoutMs: number): void {
    const { gate, workload, clock } = this.#host;
    const addr = this.running(entityId);
    // Tell the load shedder that slow commits caused the timeout, in two cases: the actor has uncommitted writes, or it
    // is idle, because a read also waits for commits. An actor that is busy may just have a slow handler.
    if (gate.hasTurnsOf(entityId) || (addr !== undefined && !cellOf(addr)!.isBusy)) {
      workload.timedOutAtGate(clock, timeoutMs);
    }
  }

  /**
   * Counts a remote ask as timed out if it is cancelled shortly before its timeout. The caller's timer can fire before
   * the timer on this node, and the ask then ends here as a cancellation.
   */
  #watchRemoteAsk(entityId: string, reply: Promise<unknown>, { timeout = Infinity, signal }: EntitySendOptions): void {
    const { clock } = this.#host;
    const nearlyTimedOutAt = clock.now() + OVERLOAD.nearly * timeout;
    reply.catch(() => {
      if (signal?.aborted && clock.now() >= nearlyTimedOutAt) this.timedOut(entityId, timeout);
    });
  }

  override doSend(entityId: string, message: AnyMessage, options?: EntitySendOptions): Promise<SendResult> {
    refuseAddresses(entityId, message);
    const mayWait = (options?.timeout ?? Infinity) === Infinity && options?.signal === undefined;
    const { size } = this;
    const sent = super.doSend(entityId, markUnawaited(message), options);
    const started = mayWait && this.size > size ? this.running(entityId) : undefined;
    const paced = started && this.#host.workload.paceTell(cellOf(started)!, this.#host.gate);
    return paced === undefined ? sent : sent.finally(() => paced);
  }

  override trySend(entityId: string, message: AnyMessage): TrySendResult {
    refuseAddresses(entityId, message);
    return super.trySend(entityId, markUnawaited(message));
  }
}
