/**
 * The one class of all actors of the worker.
 * @module
 */

import { type ActorSystem, type AddrOf, type ContextOf, type MessagesOf, MethodActor } from "@cinema/cinema";
import type { ClusterNode } from "@cinema/cinema/cluster";
import { type Protocol, protocol, RemoteServer } from "@cinema/cinema/remote";
import { delay } from "@std/async";

declare const gc: () => void;

/** How many notes an actor has handled, and how many of them came after a later one of their sender. */
interface Tally {
  count: number;
  reordered: number;
}

/** The memory in use after garbage collection. The process needs `--expose-gc`. */
export async function usedBytes(): Promise<number> {
  for (let i = 0; i < 3; i++) {
    await delay(100);
    gc();
  }
  const { heapUsed, external } = Deno.memoryUsage();
  return heapUsed + external;
}

/** The size of a stream. */
interface StreamSize {
  readonly chunks: number;
  readonly chunkBytes: number;
}

/** A stream whose chunks are each filled with their index. */
export function numberedChunks({ chunks, chunkBytes }: StreamSize): ReadableStream<Uint8Array> {
  let index = 0;
  return new ReadableStream({
    pull: (controller) =>
      index < chunks ? controller.enqueue(new Uint8Array(chunkBytes).fill(index++)) : controller.close(),
  });
}

/** Reads a stream, and returns whether it is the one that {@linkcode numberedChunks} makes. */
export async function isWhole(
  stream: ReadableStream<Uint8Array>,
  { chunks, chunkBytes }: StreamSize,
): Promise<boolean> {
  let index = 0;
  for await (const chunk of stream) {
    if (chunk.length !== chunkBytes || chunk.some((byte) => byte !== index % 256)) return false;
    index++;
  }
  return index === chunks;
}

export class Service extends MethodActor {
  readonly #system: ActorSystem;
  readonly #node: ClusterNode;
  readonly #id = crypto.randomUUID();
  readonly #nextOf: Map<string, number> = new Map();
  readonly #tally: Tally = { count: 0, reordered: 0 };

  constructor(system: ActorSystem, node: ClusterNode) {
    super();
    this.#system = system;
    this.#node = node;
  }

  echo({ replyBytes }: { padding: string; replyBytes: number }): string {
    return "r".repeat(replyBytes);
  }

  identify(): string {
    return this.#id;
  }

  note({ from, sequence }: { from: string; sequence: number; padding: string }): void {
    if (sequence < (this.#nextOf.get(from) ?? 0)) this.#tally.reordered++;
    this.#nextOf.set(from, sequence + 1);
    this.#tally.count++;
  }

  tally(): Tally {
    return this.#tally;
  }

  download(size: StreamSize): ReadableStream<Uint8Array> {
    return numberedChunks(size);
  }

  upload({ stream, size }: { stream: ReadableStream<Uint8Array>; size: StreamSize }): Promise<boolean> {
    return isWhole(stream, size);
  }

  /** Replies with the size of each chunk, so that an upload does not occupy the actor. */
  sizes({ stream }: { stream: ReadableStream<Uint8Array> }): ReadableStream<number> {
    return stream.pipeThrough(new TransformStream({ transform: ({ length }, to) => to.enqueue(length) }));
  }

  /** Starts a server that is soon full, and returns its port. */
  async serveCrowd(): Promise<number> {
    const server = await RemoteServer.bind("127.0.0.1:0", { serverReceiveBytesMax: 1e6 });
    const actor = this.#system.spawn(() => new Service(this.#system, this.#node), { capacity: 1 });
    server.register("crowded", actor, Services);
    return server.address.port;
  }

  child(_: object, ctx: ContextOf<Service>): AddrOf<Service> {
    return ctx.spawnChild(() => new Service(this.#system, this.#node));
  }

  /** Blocks the event loop without using a core. */
  block({ ms }: { ms: number }): void {
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms);
  }

  wait({ ms }: { ms: number; padding?: string }): Promise<void> {
    return delay(ms);
  }

  /** Registers a new actor under each name. */
  open({ names }: { names: string[] }): void {
    for (const name of names) {
      this.#node.register(name, this.#system.spawn(() => new Service(this.#system, this.#node)), Services);
    }
  }

  /** Registers this actor under each name, and gives the name up again. */
  alias({ names }: { names: string[] }, ctx: ContextOf<Service>): void {
    for (const name of names) {
      this.#node.register(name, ctx.address, Services);
      this.#node.unregisterActor(name);
    }
  }

  end(_: object, ctx: ContextOf<Service>): void {
    ctx.stop();
  }

  measure(): Promise<number> {
    return usedBytes();
  }

  leave(): void {
    this.#node.leave({ timeout: 60_000 }).catch(reportError);
  }
}

export const Services: Protocol<MessagesOf<Service>> = protocol(Service, [
  "echo",
  "identify",
  "note",
  "tally",
  "download",
  "upload",
  "sizes",
  "serveCrowd",
  "child",
  "block",
  "wait",
  "open",
  "alias",
  "end",
  "measure",
  "leave",
]);
