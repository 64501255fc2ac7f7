import {
  type AddrOf,
  ask,
  type ContextOf,
  LateReply,
  type MessagesOf,
  MethodActor,
  Rejection,
  replyStream,
} from "@cinema/cinema";
import { type Protocol, protocol } from "@cinema/cinema/remote";
import type { Run } from "../world/run.ts";
import { type Job, Worker } from "./jobs.ts";
import type { Chunks, Transfer } from "./transfer.ts";

/** The jobs and the transfers of a history. Messages name them by their index. */
export interface Orders {
  readonly jobs: Job[];
  readonly transfers: Transfer[];
}

/** The actor that other processes call. It spawns workers, and sends, reads and passes on streams. */
export class Depot extends MethodActor {
  readonly #orders: Orders;
  readonly #run: Run;

  constructor(orders: Orders, run: Run) {
    super();
    this.#orders = orders;
    this.#run = run;
  }

  hire({ id }: { id: number }, ctx: ContextOf<Depot>): AddrOf<Worker> {
    const job = this.#orders.jobs[id]!;
    // A worker whose order was lost ends by itself.
    const worker = ctx.spawnChild(() => new Worker(job), { idleTimeout: 20_000 });
    job.hired(worker, this.#run);
    return worker;
  }

  download({ id }: { id: number }): Chunks {
    return this.#orders.transfers[id]!.source(this.#run);
  }

  replyStream({ id }: { id: number }, ctx: ContextOf<Depot>): Chunks {
    return replyStream(ctx, () => this.download({ id }));
  }

  /** A reply that is sent in parts, and has a second stream. */
  report({ id }: { id: number }): { text: string; cover: Chunks; stream: Chunks } {
    return { text: "x".repeat(300_000), cover: ReadableStream.from([]), stream: this.download({ id }) };
  }

  upload({ id, stream }: { id: number; stream: Chunks }): LateReply<void> {
    const reply = new LateReply<void>();
    this.#orders.transfers[id]!.read(stream, this.#run).then(() => reply.resolve());
    return reply;
  }

  echo({ stream }: { stream: Chunks }): Chunks {
    return stream;
  }

  /** Passes on a download from the depot of another host. */
  fetch({ id, host }: { id: number; host: string }): LateReply<Chunks> {
    const reply = new LateReply<Chunks>();
    ask(this.#run.cluster.remoteAddr(host, DEPOTS)).download({ id }).then(
      (stream) => reply.isWanted ? reply.resolve(stream) : stream.cancel().catch(() => "The stream has failed already"),
      () => reply.reject(new Rejection("The third node is away")),
    );
    return reply;
  }

  fail(): void {
    throw new Error("A bug");
  }
}

const METHODS = ["hire", "download", "replyStream", "report", "upload", "echo", "fetch", "fail"] as const;

export const DEPOTS: Protocol<MessagesOf<Depot>> = protocol(Depot, METHODS);
