/**
 * The accepted tells that a key has not handled before its move. They travel as its state does, and its next actor
 * handles them first.
 * @module
 */

import type { ActorRef } from "../../actor/addr.ts";
import type { AnyMessage } from "../../actor/message.ts";
import type { NodeAddresses } from "../../actor/peers.ts";
import { noteEncodedSize } from "../../actor/runtime/sending/encoded_size.ts";
import { runtimeOf } from "../../actor/system.ts";
import type { KeyedContext } from "../router.ts";
import { encode, typeOfMessage } from "../value/storable.ts";
import { decodeCarried, writerOf } from "./carried_states.ts";

/** The tells of one shard that are between two mailboxes, by entity id. */
export class CarriedTells {
  /** Whether a host is left that could take the keys. */
  readonly hasHost: () => boolean;
  readonly #context: KeyedContext;
  readonly #addresses: NodeAddresses | undefined;
  /** One line for each tell. */
  readonly #texts: Map<string, string> = new Map();
  #closeReason: string | undefined;

  constructor(context: KeyedContext, addresses: NodeAddresses | undefined, hasHost: () => boolean) {
    this.#context = context;
    this.#addresses = addresses;
    this.hasHost = hasHost;
  }

  ids(): string[] {
    return [...this.#texts.keys()];
  }

  textOf(entityId: string): string | undefined {
    return this.#texts.get(entityId);
  }

  /** Keeps the tells that a mailbox has left. Those of the key's holder are older than any others here. */
  save(entityId: string, tells: readonly AnyMessage[], isOlder: boolean): void {
    let text = "";
    for (const tell of tells) {
      try {
        text += `${encode(tell, "the message", undefined, writerOf(this.#addresses))}\n`;
      } catch (error) {
        this.#report(entityId, tell.type, "it cannot be sent", error);
      }
    }
    this.add(entityId, text, isOlder);
  }

  add(entityId: string, text: string, isOlder: boolean): void {
    if (text === "") return;
    const others = this.#texts.get(entityId) ?? "";
    this.#texts.set(entityId, isOlder ? text + others : others + text);
    if (this.#closeReason !== undefined) this.drop(entityId, this.#closeReason);
  }

  /** Removes a key's tells, and passes each to `accept`, in order. */
  take(entityId: string, accept: (tell: AnyMessage) => void): void {
    for (const line of this.remove(entityId)) {
      try {
        const tell = decodeCarried(line, this.#addresses) as AnyMessage;
        noteEncodedSize(tell, line.length);
        accept(tell);
      } catch (error) {
        this.#report(entityId, typeOfMessage(line), "this node cannot read it", error);
      }
    }
  }

  /** Removes a key's tells, and returns their lines. */
  remove(entityId: string): string[] {
    const lines = this.#texts.get(entityId)?.split("\n").slice(0, -1) ?? [];
    this.#texts.delete(entityId);
    return lines;
  }

  /** Removes a key's tells, and reports `why` they may be lost. */
  drop(entityId: string, why: string): void {
    const lines = this.remove(entityId);
    const addr = refOf(entityId);
    for (const line of lines) this.#report(addr, typeOfMessage(line), why);
  }

  /** Drops all tells, also those that are added later. */
  close(why: string): void {
    this.#closeReason ??= why;
    for (const entityId of this.ids()) this.drop(entityId, why);
  }

  #report(to: string | ActorRef<never>, messageType: string, why: string, cause?: unknown): void {
    const drop = { reason: "abandoned", messageType, because: `the key has moved, and ${why}`, cause } as const;
    runtimeOf(this.#context.system).reports.dropped(typeof to === "string" ? refOf(to) : to, drop);
  }
}

/** A report reads only the id of an address. */
function refOf(entityId: string): ActorRef<never> {
  return { id: `/${entityId}` } as ActorRef<never>;
}
