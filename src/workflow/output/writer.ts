/**
 * The `output` of one attempt of a step.
 * @module
 */

import type { Clock } from "../../base/clock.ts";
import { backoffMs } from "../../base/waiting/backoff.ts";
import { Sleeper } from "../../base/waiting/delay.ts";
import { Queue } from "../../base/data/queue.ts";
import { giveUpQuietly, trackAskError, type UnhandledAskHost } from "../../actor/runtime/reporting/unhandled_asks.ts";
import type { Message } from "../../actor/message.ts";
import { MessageError } from "../../actor/errors/message_errors.ts";
import { FOLLOW_RETRY } from "../../durable/limits.ts";
import type { Shard } from "../../durable/shard/shard.ts";
import { entityIdOf } from "../../keyed/entity_id.ts";
import { decode, encode } from "../../keyed/value/storable.ts";
import { checkSize } from "../../store/value/workflow_values.ts";
import { HeldError } from "../api/errors.ts";
import { describeWithCauses } from "../../durable/repair/causes.ts";
import type { WriteToken } from "../history/history.ts";
import { OUTPUT_ATTEMPTS_MAX, OUTPUT_BUFFER_LENGTH, OUTPUT_FLUSH_MS } from "../limits.ts";
import { checkOutputKey, OUTPUTS, type WriteChunks, type WriteResult } from "./actor.ts";

/** The workflow whose step writes. */
export interface OutputWriterHost {
  readonly shard: Shard;
  readonly clock: Clock;
  readonly entityId: string;
  /** Fails in a process that has lost the workflow, which therefore gets no token from the new owner. */
  readonly sendToJournal: (request: IssueToken) => Promise<unknown>;
}

/** The step attempt that owns an `OutputWriter`. */
export interface WritingAttempt {
  /** The step name that readers see on the chunks. */
  readonly step: string;
  /** Stores that the step may have written, so that its next attempt replaces the text even if it writes nothing. */
  mark(): Promise<unknown> | undefined;
  /** Holds the workflow, because another attempt would fail in the same way. */
  failWith(error: HeldError): void;
}

type EncodedItem = string | { readonly error: unknown };

/**
 * Writes the chunks of one attempt to the output of its workflow. It stores the first chunk at once, and then those of
 * each `OUTPUT_FLUSH_MS` as one event.
 */
export class OutputWriter {
  readonly stream: WritableStream<unknown>;
  readonly #host: OutputWriterHost;
  readonly #owner: WritingAttempt;
  /** Mirrors the `WritableStream`'s internal queue, with each chunk's encoded text or encoding error. */
  readonly #queued: Queue<EncodedItem> = new Queue();
  #controller!: WritableStreamDefaultController;
  #token: WriteToken | undefined;
  /** The encoded chunks awaiting a flush. */
  #chunks: string[] = [];
  /** The total length of `#chunks`. */
  #bufferedLength = 0;
  #storedChunkCount = 0;
  /** The flush in progress, which resolves when the buffer is empty. Never rejects. */
  #flushing: Promise<void> | undefined;
  #bufferDrained: PromiseWithResolvers<void> | undefined;
  readonly #sleeper: Sleeper = new Sleeper();
  #isFinishing = false;
  #failure: { readonly error: unknown } | undefined;

  constructor(host: OutputWriterHost, owner: WritingAttempt) {
    this.#host = host;
    this.#owner = owner;
    this.stream = new WritableStream({
      start: (controller) => void (this.#controller = controller),
      write: () => this.#add(this.#queued.shift()!),
    }, {
      // `size` is the only callback that runs synchronously in `write()`, before the step can change the chunk.
      size: (chunk) => (this.#queued.push(this.#encode(chunk)), 1),
    });
  }

  /** How many chunks of this attempt are stored. */
  get storedChunkCount(): number {
    return this.#storedChunkCount;
  }

  /** Tells readers that this attempt replaces what the step has written before. */
  begin(): void {
    this.#flushing ??= this.#flush();
  }

  /**
   * Resolves when all that was written is stored, including writes that the step has not awaited.
   *
   * @throws Why it cannot be stored.
   */
  async finish(): Promise<void> {
    this.#isFinishing = true;
    do {
      this.#sleeper.wake();
      await this.#flushing;
      // Yield, because the `WritableStream` drains its internal queue in microtasks.
      await this.#host.clock.yield();
    } while (this.#flushing !== undefined);
    if (this.#failure !== undefined) throw this.#failure.error;
  }

  /**
   * Stores nothing more, and fails the stream, which cancels a source that is piped to it. `lateWrites` is notified if
   * a later write or pipe fails with an unhandled rejection.
   */
  stop(error: unknown, lateWrites?: UnhandledAskHost): void {
    if (this.#failure !== undefined) return;
    this.#failure = { error };
    // Suppress unhandled rejections from unawaited writes: the attempt fails with this error, or has already ended.
    if (lateWrites !== undefined) trackAskError(error, lateWrites);
    else if (error instanceof Error) giveUpQuietly(error);
    this.#controller.error(error);
    this.#sleeper.wake();
    this.#resumeWrites();
  }

  #encode(chunk: unknown): EncodedItem {
    try {
      checkOutputKey(this.#host.entityId);
      return encodeChunk(chunk, `a chunk of the output of "${this.#owner.step}"`);
    } catch (error) {
      return { error };
    }
  }

  #add(text: EncodedItem): Promise<void> | undefined {
    if (typeof text !== "string") {
      this.#owner.failWith(new HeldError(describeWithCauses(text.error)));
      this.stop(text.error);
      throw text.error;
    }
    this.#chunks.push(text);
    this.#bufferedLength += text.length + 1;
    this.begin();
    if (this.#bufferedLength < OUTPUT_BUFFER_LENGTH) return undefined;
    this.#sleeper.wake();
    return (this.#bufferDrained = Promise.withResolvers()).promise;
  }

  async #flush(): Promise<void> {
    try {
      const token = this.#token ??= await this.#takeToken();
      do {
        const chunks = this.#chunks.map(decode);
        this.#chunks = [];
        this.#bufferedLength = 0;
        this.#resumeWrites();
        const sentAt = this.#host.clock.now();
        await this.#store({ type: "write", token, step: this.#owner.step, from: this.#storedChunkCount, chunks });
        this.#storedChunkCount += chunks.length;
        const leftMs = sentAt + OUTPUT_FLUSH_MS - this.#host.clock.now();
        if (leftMs > 0 && !this.#isFinishing && this.#bufferDrained === undefined) await this.#wait(leftMs);
      } while (this.#chunks.length > 0 && this.#failure === undefined);
    } catch (error) {
      this.stop(error);
    }
    this.#flushing = undefined;
  }

  async #takeToken(): Promise<WriteToken> {
    const { shard, sendToJournal } = this.#host;
    shard.builtIns.need(OUTPUTS.name);
    const marked = this.#owner.mark();
    const token = await sendToJournal({ type: "issueToken" }) as WriteToken | undefined;
    await marked;
    if (token === undefined) throw new Error("Cannot write the output: the workflow has ended");
    return token;
  }

  /**
   * Sends chunks to the output actor. Retries a failed write, because another attempt of the step would cost far more.
   */
  async #store(write: WriteChunks): Promise<void> {
    const entityId = entityIdOf(OUTPUTS.name, this.#host.entityId);
    for (let tries = 1; this.#failure === undefined; tries++) {
      let written: WriteResult;
      try {
        written = await this.#host.shard.routes.to(entityId).send(entityId, write) as WriteResult;
      } catch (error) {
        if (!(error instanceof MessageError) || tries >= OUTPUT_ATTEMPTS_MAX) throw error;
        await this.#wait(backoffMs(tries, FOLLOW_RETRY));
        continue;
      }
      if (written === "stored") return;
      if (written === "lost") throw new Error("Cannot write the output: the store has lost its earlier chunks");
      if (written === "superseded") throw new Error("Cannot write the output: this try of the step was replaced");
    }
  }

  async #wait(ms: number): Promise<void> {
    if (this.#failure === undefined) await this.#sleeper.sleep(this.#host.clock, ms);
  }

  #resumeWrites(): void {
    this.#bufferDrained?.resolve();
    this.#bufferDrained = undefined;
  }
}

function encodeChunk(chunk: unknown, what: string): string {
  const text = checkSize(encode(chunk, what), what);
  if (text === undefined) throw new TypeError(`Cannot store ${what}: it is undefined`);
  return text;
}

/** Requests a fencing token for an attempt's output. The reply is undefined if the workflow has ended. */
export interface IssueToken extends Message<WriteToken | undefined> {
  readonly type: "issueToken";
}
