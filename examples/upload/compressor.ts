/**
 * The two actors. They would be the same if both ran in one process.
 *
 * @module
 */

import { type AddrOf, type ContextOf, type MessagesOf, MethodActor, replyStream, tell } from "@cinema/cinema";
import { type Protocol, protocol } from "@cinema/cinema/remote";

const REPORT_EVERY_BYTES = 1_000_000;

type Bytes = Uint8Array<ArrayBuffer>;

/** Prints the progress of one upload. */
export class Progress extends MethodActor {
  readonly #name: string;

  constructor(name: string) {
    super();
    this.#name = name;
  }

  advanced({ bytes }: { bytes: number }): void {
    console.log(`${this.#name}: ${Math.floor(bytes / 1e6)} MB`);
  }

  finished({ bytes }: { bytes: number }, ctx: ContextOf<Progress>): void {
    console.log(`${this.#name}: all ${bytes} bytes`);
    ctx.stop();
  }
}

export class Compressor extends MethodActor {
  /**
   * Returns immediately, so files are compressed concurrently, and the ask's timeout does not limit their size. If the
   * upload breaks, the result fails. If the result is cancelled, so is the upload.
   */
  compress(
    { file, progress }: { file: ReadableStream<Bytes>; progress: AddrOf<Progress> },
    ctx: ContextOf<Compressor>,
  ): ReadableStream<Bytes> {
    let bytes = 0;
    let reportAt = REPORT_EVERY_BYTES;
    const meter = new TransformStream<Bytes, Bytes>({
      async transform(chunk, controller): Promise<void> {
        controller.enqueue(chunk);
        bytes += chunk.length;
        if (bytes < reportAt) return;
        reportAt += REPORT_EVERY_BYTES;
        await tell(progress).advanced({ bytes });
      },
      async flush(): Promise<void> {
        await tell(progress).finished({ bytes });
      },
    });
    return replyStream(ctx, () => file.pipeThrough(meter).pipeThrough(new CompressionStream("gzip")));
  }
}

export const CompressorProtocol: Protocol<MessagesOf<Compressor>> = protocol(Compressor, ["compress"]);
