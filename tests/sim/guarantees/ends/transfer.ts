import { Buffer } from "node:buffer";
import { Rejection } from "@cinema/cinema";
import { paddingOf } from "../messages/ledger.ts";
import type { Run } from "../world/run.ts";
import { isCalm } from "./laws.ts";
import { Order } from "./order.ts";
import type { StreamPlan } from "./plan.ts";

export type Chunks = ReadableStream<string | Uint8Array>;

/** One stream between processes, with its source and its reader, and the judge of what the reader gets. */
export class Transfer extends Order<StreamPlan> {
  /** The hosts whose depots have restarted since the transfer began, which ends their reply streams. */
  readonly restartedHosts: Set<string> = new Set();
  /** Set until the source has ended or was cancelled. */
  #openSource: { readonly run: Run; readonly stream: Chunks } | undefined;
  /** Set while the stream is being read. */
  #readerRun: Run | undefined;
  #readCount = 0;

  source(run: Run): Chunks {
    const { chunks, bytes, isBinary, sourceMs, fails } = this.plan;
    // A source may fill the same buffer again for each chunk.
    const buffer = Buffer.alloc(bytes);
    let index = 0;
    const stream: Chunks = new ReadableStream(
      {
        pull: async (controller) => {
          if (sourceMs > 0) await run.sleep(sourceMs);
          if (this.#openSource === undefined) return;
          if (index < chunks) {
            return controller.enqueue(isBinary ? buffer.fill(`${index++} `) : paddingOf(index++, bytes));
          }
          this.#openSource = undefined;
          if (fails) controller.error(new Rejection("The source has failed"));
          else controller.close();
        },
        cancel: (reason) => {
          this.#openSource = undefined;
          this.note(`is cancelled at its source: ${reason}`);
        },
      },
      { highWaterMark: 0 },
    );
    this.#openSource = { run, stream };
    this.note(`has its source on ${run.name}`);
    return stream;
  }

  /** Reads the stream as the plan says. Never rejects. */
  async read(stream: Chunks, run: Run): Promise<void> {
    this.#readerRun = run;
    this.note(`is read on ${run.name}`);
    await this.#readChunks(stream, run).catch((error) => this.#judgeFailure(error));
    this.#readerRun = undefined;
  }

  /** Long after the last fault, neither end may still wait. */
  judgeRest(): void {
    if (this.#readCount > 0) this.history.cover("a reader gets an end", "a source is released");
    if (this.#readerRun?.state === "up") {
      this.violate("a reader gets an end", `still waits for chunk ${this.#readCount}`);
    } else if (!this.isOver) this.violate("a source is released", "is still open at its source");
  }

  get isOver(): boolean {
    // A source that was never locked still belongs to its maker.
    return this.#readerRun?.state !== "up" && !(this.#openSource?.run.state === "up" && this.#openSource.stream.locked);
  }

  async #readChunks(stream: Chunks, run: Run): Promise<void> {
    const { chunks, bytes, readerMs, fails, cancelAfter } = this.plan;
    const reader = stream.getReader();
    while (this.#readCount !== cancelAfter) {
      const { done, value } = await reader.read();
      if (done) {
        this.history.cover("whole or failed");
        if (!this.#mayBeCut) this.history.cover("a stream fails only for a reason");
        if (fails || this.#readCount !== chunks) {
          this.violate("whole or failed", `has ended after ${this.#readCount} chunks`);
        }
        return;
      }
      this.history.cover("chunks in order");
      if (`${value}` !== paddingOf(this.#readCount, bytes)) this.violate("chunks in order", "has a wrong chunk");
      this.#readCount++;
      if (readerMs > 0) await run.sleep(readerMs);
    }
    this.history.count("streams cancelled");
    await reader.cancel().catch(() => "The stream has failed already");
  }

  #judgeFailure(error: unknown): void {
    const isOfSource = error instanceof Rejection;
    this.note(`fails after ${this.#readCount} chunks: ${error}`);
    this.history.count(isOfSource ? "streams failed" : "streams cut");
    if (!isOfSource && this.#mayBeCut) return this.history.excuse("a fault or a restart cuts a stream");
    if (isOfSource && this.#readCount === this.plan.chunks) return;
    this.violate("a stream fails only for a reason", `fails with ${error}`);
  }

  /** Whether a fault has hit the way of the stream. Any fault can move a depot by key. */
  get #mayBeCut(): boolean {
    const { at, host, to, third, path, route } = this.plan;
    const isCut = (hosts?: [string, string]) => !isCalm(this.fleet, at, this.fleet.sim.now, hosts);
    if (path === "key") return isCut();
    if (route === "reply stream" && this.restartedHosts.has(to)) return true;
    return isCut([host, to]) || (route === "third node" && isCut([to, third]));
  }
}
