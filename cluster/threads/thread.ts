/**
 * The main thread's handle on one worker. However the worker ends, the listener's `ended` is called exactly once.
 * @module
 */

import { type Clock, type ClockTimer, queueRealMicrotask, textOf, writeLog } from "../../src/actor/spi.ts";
import type { MemberRecord } from "../membership/member.ts";
import type { Relayed, ThreadData, ToMain, ToThread } from "./control.ts";
import { ThreadError, type ThreadErrorCode } from "./errors.ts";
import { BLOCKED_AFTER_MS, PING_MS } from "./limits.ts";
import { startWorker, type WorkerHandle } from "./worker.ts";
import { LONG_WORK_END, SHUTDOWN_TIMEOUT_MS, StopDeadline } from "../../src/actor/spi.ts";

/** The bounds of a thread; see `ThreadsOptions`. */
export interface ThreadLimits {
  readonly clock: Clock;
  readonly heapMbMax: number;
  readonly startTimeout: number;
  readonly blockedTimeout: number;
}

/** Receives a thread's events. Nothing is called after `ended`. */
export interface ThreadListener {
  relay(message: Relayed): void;
  /** The thread's node is running. */
  joined(member: MemberRecord): void;
  /** `startTimeout` has passed. The listener must fail this thread, or the one that it is waiting for. */
  startTimedOut(): void;
  blocked(blockedMs: number): void;
  /** Waits until the main thread's tells have arrived. Those that a full mailbox holds back get `fullMs`. */
  flush(fullMs: number): Promise<void>;
  /** The thread has set its `isQuiet`. */
  endedRound(): void;
  /** The thread's heap does not have the limit `heapMbMax`. */
  heapOverridden(why: string): void;
  /** `error` is undefined after a requested shutdown. */
  ended(error: ThreadError | undefined): void;
}

/** One run of a thread. A restart creates a new instance. */
export class Thread {
  readonly id: string;
  /** The last record that its node has sent. */
  member: MemberRecord | undefined;
  /** What it has reported for the current round of a shutdown, if anything. */
  isQuiet: boolean | undefined;
  readonly #limits: ThreadLimits;
  readonly #listener: ThreadListener;
  /** The timeouts that the program has given to the shutdown. */
  readonly #deadline: StopDeadline;
  readonly #loaded: PromiseWithResolvers<void> = Promise.withResolvers();
  readonly #ready: PromiseWithResolvers<MemberRecord> = Promise.withResolvers();
  readonly #learned: PromiseWithResolvers<void> = Promise.withResolvers();
  readonly #closed: PromiseWithResolvers<unknown> = Promise.withResolvers();
  readonly #worker: WorkerHandle | undefined;
  #state: "starting" | "running" | "stopping" | "ended" = "starting";
  /** The start or shutdown timeout, or the next ping while the thread is running. */
  #timer: ClockTimer | undefined;
  /** Checks since the last pong. Counting checks, not time, keeps a stalled main thread from failing healthy ones. */
  #unanswered = 0;
  #isReady = false;
  /** Why `heapMbMax` does not apply, if it does not. */
  #heapOverride: string | undefined;

  /** Starts the thread. */
  constructor(data: ThreadData, limits: ThreadLimits, listener: ThreadListener) {
    this.id = data.id;
    this.#limits = limits;
    this.#deadline = new StopDeadline(limits.clock);
    this.#listener = listener;
    this.#after(limits.startTimeout, () => listener.startTimedOut());
    try {
      this.#worker = startWorker(data, limits.heapMbMax, {
        received: (message) => this.#receive(message),
        threw: (error) => this.#threw(error),
        exited: (code) => {
          const hint = this.member === undefined ? ` before ${data.url} called threadModule(import.meta.url, ...)` : "";
          this.fail("exited", `has exited with code ${code}${hint}`);
        },
      });
    } catch (error) {
      queueRealMicrotask(() => this.#threw(error));
    }
  }

  /** Resolves when the module has loaded. Stays pending if the thread ends first. */
  get loaded(): Promise<void> {
    return this.#loaded.promise;
  }

  /** Resolves with the member record when the setup has finished. Stays pending if the thread ends first. */
  get ready(): Promise<MemberRecord> {
    return this.#ready.promise;
  }

  /** Resolves when it has ended and its worker is gone. */
  get closed(): Promise<unknown> {
    return this.#closed.promise;
  }

  get isAlive(): boolean {
    return this.#state !== "ended";
  }

  /** Whether the other threads have to wait for this one: its setup has not finished, or its event loop is blocked. */
  get delaysStart(): boolean {
    return !this.#isReady || this.#unanswered > 0;
  }

  post(message: ToThread): void {
    if (this.isAlive) this.#worker?.post(message);
  }

  /** Resolves when the thread knows these members' names. Stays pending if it ends first. Call this only once. */
  learn(members: readonly MemberRecord[]): Promise<void> {
    // The ping distinguishes a blocked thread from one that waits for the names of a blocked thread.
    this.#unanswered = 1;
    this.post({ kind: "ping" });
    this.post({ kind: "learn", members });
    return this.#learned.promise;
  }

  /** Completes the start and begins to monitor the event loop. Returns false if the thread is stopping or has ended. */
  run(): boolean {
    if (this.#state !== "starting") return false;
    this.#state = "running";
    this.#ping();
    return true;
  }

  /** Asks the thread to shut down, or terminates it if it is still starting. */
  stop(timeout: number | undefined, drain: boolean): void {
    if (this.#state !== "running") return this.#end(undefined);
    this.#state = "stopping";
    // Without a timeout, the thread has the default one, until it reports that it needs more.
    const timeoutMs = timeout ?? SHUTDOWN_TIMEOUT_MS;
    this.#after(timeoutMs, () => this.#failAsLate(timeoutMs));
    const deadline = this.#deadline.limit(timeout ?? Infinity);
    const post = () => this.post({ kind: "stop", timeout: timeout && deadline.leftMs(), drain });
    // Control messages overtake tells, and a thread whose tells are still on their way would seem to have no work.
    if (drain) {
      this.#listener.flush((timeoutMs === Infinity ? SHUTDOWN_TIMEOUT_MS : timeoutMs) * LONG_WORK_END).then(post);
    } else post();
  }

  /** Shortens the timeout of a thread that is shutting down. */
  shorten(timeout: number, drain: boolean): void {
    if (this.#state !== "stopping" || timeout >= this.#deadline.leftMs()) return;
    this.#deadline.limit(timeout).at(1, () => this.#failAsLate(timeout));
    this.post({ kind: "stop", timeout, drain });
  }

  #failAsLate(timeout: number): void {
    this.fail("timeout", `did not shut down within ${Math.round(timeout)} ms`);
  }

  /** Terminates the thread and reports a `ThreadError`. */
  fail(code: ThreadErrorCode, what: string, options?: ErrorOptions): void {
    this.#end(new ThreadError(`The thread "${this.id}" ${what}`, { ...options, thread: this.id, code }));
  }

  #receive(message: ToMain): void {
    if (message.kind === "log") return writeLog(message.record);
    if (!this.isAlive) return;
    switch (message.kind) {
      case "dial":
      case "gossip":
        return this.#listener.relay(message);
      case "joined":
        this.#loaded.resolve();
        return this.#listener.joined(this.member = message.member);
      case "ready":
        this.#isReady = true;
        return this.#ready.resolve(this.member = message.member);
      case "deadline":
        return this.#after(message.timeout, () => this.#failAsLate(message.timeout));
      case "learned":
        return this.#learned.resolve();
      case "pong":
        this.#unanswered = 0;
        return;
      case "threw":
        return this.#threw(message.error);
      case "heap-overridden":
        return this.#listener.heapOverridden(this.#heapOverride = message.why);
      case "out-of-memory": {
        const limit = this.#heapOverride ?? `heapMbMax is ${this.#limits.heapMbMax}`;
        return this.fail("out-of-memory", `has run out of memory: ${limit}`);
      }
      case "round":
        this.isQuiet = message.isQuiet;
        return this.#listener.endedRound();
      case "stopped":
        this.member = message.member;
        return this.#end(undefined);
    }
  }

  #threw(cause: unknown): void {
    this.fail("error", `${this.#state === "starting" ? "cannot start" : "has failed"}: ${textOf(cause)}`, { cause });
  }

  #ping(): void {
    const blockedMs = this.#unanswered++ * PING_MS;
    if (blockedMs >= this.#limits.blockedTimeout) return this.fail("blocked", `was blocked for ${blockedMs} ms`);
    if (blockedMs === 0) this.post({ kind: "ping" });
    if (blockedMs === BLOCKED_AFTER_MS) this.#listener.blocked(blockedMs);
    this.#after(PING_MS, () => this.#ping());
  }

  #after(ms: number, act: () => void): void {
    this.#timer?.cancel();
    this.#timer = ms === Infinity ? undefined : this.#limits.clock.schedule(ms, act);
  }

  #end(error: ThreadError | undefined): void {
    if (!this.isAlive) return;
    this.#state = "ended";
    this.#timer?.cancel();
    this.#deadline.end();
    this.#closed.resolve(this.#worker?.terminate());
    this.#listener.ended(error);
  }
}
