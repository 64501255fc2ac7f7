/**
 * A stream whose chunks are sent to an actor of another process, with backpressure.
 * @module
 */

import { type AnyMessage, MailboxClosedError, MailboxFullError, type SendResult } from "../../mod.ts";
import { pinMeta, typeOf } from "../../src/actor/spi.ts";
import { refusedMessage } from "../faults.ts";
import type { SendWindow } from "../wire/send_window.ts";
import type { KeyedSendOptions, UnacknowledgedTell } from "./outgoing.ts";
import type { RemoteTarget } from "./target.ts";

/** An address that forwards send options unchanged. */
interface StreamedAddr {
  readonly id: string;
  doSend(message: AnyMessage, options: KeyedSendOptions): Promise<SendResult>;
}

/**
 * Creates a stream that sends each chunk to a remote actor. The stream errors on the first chunk that cannot be sent,
 * is refused or is lost. A write resolves once its chunk is in flight, so that writes are pipelined; `close()` resolves
 * when all chunks have been accepted.
 */
export function writableTo(addr: StreamedAddr, whyClosed?: () => string): WritableStream<AnyMessage> {
  // The last chunk through each connection: an address may follow its actor from one node to another.
  const last = new Map<SendWindow<UnacknowledgedTell>, StreamedTell>();
  let failure: { readonly error: unknown } | undefined;
  let controller: WritableStreamDefaultController;
  const failed = (error: unknown): void => {
    failure ??= { error };
    controller.error(error);
  };
  return new WritableStream<AnyMessage>({
    start: (own) => {
      controller = own;
    },
    write: pinMeta(async (message, { signal }) => {
      const tell = new StreamedTell(message, failed);
      const result = await addr.doSend(message, { signal, streamed: tell });
      if (tell.window !== undefined) last.set(tell.window, tell);
      if (result === "sent" || result === "aborted") return;
      const about = { target: addr.id, messageType: typeOf(message) };
      const text = `Cannot send "${about.messageType}" to ${about.target}`;
      if (result === "refused") throw refusedMessage(about.target, about.messageType, undefined);
      if (result === "full") {
        throw new MailboxFullError(`${text}: too many messages are waiting; see sendBytesMax and maxWaiting`, about);
      }
      throw new MailboxClosedError(`${text}: ${whyClosed?.() ?? "there is no connection"}`, about);
    }),
    close: async () => {
      const { signal } = controller;
      const { promise: aborted, resolve } = Promise.withResolvers<void>();
      signal.addEventListener("abort", () => resolve(), { once: true });
      await Promise.race([Promise.all([...last.values()].map((tell) => tell.whenDone())), aborted]);
      if (failure !== undefined) throw failure.error;
    },
  });
}

/** A tell sent by a `writable()`, which tracks its result. */
export class StreamedTell {
  /** The message. */
  readonly message: AnyMessage;
  /** Called when the other side has refused it, or the connection was lost. */
  readonly failed: (error: unknown) => void;
  /** The window that the tell was sent through, which identifies the connection. Undefined until sent. */
  window: SendWindow<UnacknowledgedTell> | undefined;
  #target: RemoteTarget | undefined;
  #sequence = 0;

  /** Creates a tell that was not sent yet. */
  constructor(message: AnyMessage, failed: (error: unknown) => void) {
    this.message = message;
    this.failed = failed;
  }

  /** Records where the tell was sent, and its sequence number. */
  sent(target: RemoteTarget, window: SendWindow<UnacknowledgedTell>): void {
    this.#target = target;
    this.window = window;
    this.#sequence = window.sent;
  }

  /** Resolves when this tell and all before it on its connection were accepted, or have failed. */
  whenDone(): Promise<void> | undefined {
    return this.#target?.whenDoneUpTo(this.window!, this.#sequence);
  }
}
