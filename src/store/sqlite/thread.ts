/**
 * The store's side of the thread that owns a SQLite connection. Commits wait for the disk, and must not block the event
 * loop. The thread's side is in `worker/`.
 * @module
 */

import { SharedMemoryChannel } from "./shared_memory_channel.ts";
import { PROGRAM } from "./gen/program.ts";
import { type Channel, startThread } from "./platform.ts";
import type { LockedFile, OpenRequest, Requests, ThreadFailure, ThreadReply } from "./requests.ts";

/** An error from the thread: one of SQLite, with its extended result code, or another one, with its name. */
export class SqliteError extends Error {
  override name = "SqliteError";
  /** -1 if the error is not from SQLite. */
  readonly code: number;
  /** The original error's name or system error code. */
  readonly kind: string;

  constructor({ message, code, name }: ThreadFailure) {
    super(message);
    this.code = code;
    this.kind = name;
  }
}

/** Sends requests to a thread that owns a connection. Replies arrive in the order of the requests. */
export class SqliteThread {
  readonly #channel: Channel;
  readonly #pending: Map<number, PromiseWithResolvers<unknown>> = new Map();
  /** Resolves when the thread can take requests. */
  readonly #ready: Promise<unknown> = this.#awaitReply(0);
  #sharedChannel: SharedMemoryChannel | undefined;
  #lastId = 0;
  #failure: { readonly cause: unknown } | undefined;
  /** The requests queued while `whileFrozen` holds the write lock, in order. Undefined at other times. */
  #postponed: (() => void)[] | undefined;

  private constructor(
    connect: (onMessage: (reply: ThreadReply) => void) => Channel,
    onPagesCopied?: (pages: number) => void,
  ) {
    this.#channel = connect((reply) => {
      this.#sharedChannel?.poll();
      if (reply[0] === 0 && !this.#pending.has(0)) onPagesCopied?.(reply[1] as number);
      else this.#settle(reply);
    });
  }

  /** Starts a thread. The runtime blocks the event loop for tens of ms to do so. */
  static start(): SqliteThread {
    const failed = (why: string): void => thread.end(new Error(`The SQLite thread failed: ${why}`));
    const thread: SqliteThread = new SqliteThread((onMessage) => startThread(PROGRAM, onMessage, failed));
    return thread;
  }

  /** Starts a thread from the worker, to avoid blocking the caller. `onPagesCopied` receives a backup's page count. */
  startOther(onPagesCopied?: (pages: number) => void): SqliteThread {
    // deno-lint-ignore cinema/pure-core -- It carries requests, and is no timer.
    const { port1, port2 } = new MessageChannel();
    const other = new SqliteThread((onMessage) => {
      port1.onmessage = ({ data }) => onMessage(data);
      return port1;
    }, onPagesCopied);
    this.#ask("start", { program: PROGRAM, port: port2 }, [port2]).then(
      () => {
        // The thread exits only after `close`. Resolve that request here, as its reply on another port may be late.
        other.#pending.get(other.#lastId)?.resolve(undefined);
        other.end(new Error("The SQLite thread has exited"));
      },
      (error) => other.end(error),
    );
    return other;
  }

  /** Keeps other stores from opening a file. */
  async lock(path: string): Promise<LockedFile> {
    await this.#ready;
    return await this.ask("lock", path);
  }

  /** Opens the thread's database connection. */
  async open(request: OpenRequest): Promise<void> {
    await this.#ready;
    if (!request.isReader) this.#sharedChannel = new SharedMemoryChannel((id, result) => this.#settle([id, result]));
    await this.ask("open", { ...request, slot: this.#sharedChannel?.memory });
  }

  /** Sends a request. Rejects with a {@linkcode SqliteError} if it fails in the thread. */
  ask<K extends keyof Requests>(
    name: K,
    ...[argument]: Parameters<Requests[K]>
  ): Promise<Awaited<ReturnType<Requests[K]>>> {
    return this.#ask(name, argument) as Promise<Awaited<ReturnType<Requests[K]>>>;
  }

  /**
   * Runs `act` with an empty WAL and the write lock held. Other requests are queued until it ends. Returns undefined
   * without running `act` if another connection prevents the WAL checkpoint.
   */
  async whileFrozen<T>(act: () => T): Promise<T | undefined> {
    if (this.#postponed !== undefined) return await this.#postpone(() => this.whileFrozen(act));
    const postponed: (() => void)[] = this.#postponed = [];
    try {
      if (!await this.#send("freeze", undefined)) return undefined;
      try {
        return act();
      } finally {
        await this.#send("thaw", undefined);
      }
    } finally {
      this.#postponed = undefined;
      for (const resume of postponed) resume();
    }
  }

  /** Closes the file after all earlier requests, and ends the thread. Later requests are rejected with `cause`. */
  async close(cause: unknown): Promise<void> {
    try {
      if (this.#failure === undefined) {
        const closed = this.ask("close");
        this.#failure = { cause };
        await closed;
      }
    } finally {
      this.end(cause);
    }
  }

  /** Closes the channel, and rejects all pending requests. */
  end(cause: unknown): void {
    this.#failure ??= { cause };
    this.#channel.close();
    this.#sharedChannel?.close();
    for (const { reject } of this.#pending.values()) reject(this.#failure.cause);
    this.#pending.clear();
  }

  #ask(name: keyof Requests, argument: unknown, transfer?: Transferable[]): Promise<unknown> {
    if (this.#postponed === undefined) return this.#send(name, argument, transfer);
    return this.#postpone(async () => await this.#ask(name, argument, transfer));
  }

  #postpone<T>(call: () => Promise<T>): Promise<T> {
    return new Promise((resolve) => this.#postponed!.push(() => resolve(call())));
  }

  #send(name: keyof Requests, argument: unknown, transfer?: Transferable[]): Promise<unknown> {
    if (this.#failure !== undefined) return Promise.reject(this.#failure.cause);
    const id = this.#lastId + 1;
    if (this.#pending.size > 0 || !this.#sharedChannel?.offer(id, name, argument)) {
      this.#sharedChannel?.interrupt(id);
      this.#channel.postMessage([id, name, argument], transfer);
    }
    // The id counts only once the request is sent: `postMessage` may throw, and the shared memory channel relies on ids
    // without gaps.
    this.#lastId = id;
    return this.#awaitReply(id);
  }

  #settle([id, result, error]: ThreadReply): void {
    const request = this.#pending.get(id);
    this.#pending.delete(id);
    if (error === undefined) request?.resolve(result);
    else request?.reject(new SqliteError(error));
  }

  #awaitReply(id: number): Promise<unknown> {
    const request = Promise.withResolvers<unknown>();
    this.#pending.set(id, request);
    return request.promise;
  }
}
