/**
 * A machine that can fail: a process of `node.ts`, with one proxy before its port and one before its database.
 *
 * @module
 */

import { ASK_MS, type Projected, type Reply, type Request, type Result } from "../../support/consistency/workload.ts";
import { TcpProxy } from "../../../.tools/proxy.ts";
import { freePort } from "../../../.tools/postgres/server.ts";
import type { Output, Setup } from "./node.ts";
import { toLines } from "../../support/to_lines.ts";

const RUN = ["run", "--quiet", "--no-check", "--allow-all", "--config", "tests/postgres/deno.json"];

/** An ask that takes longer than this, on a node that was not stopped meanwhile, hangs. */
const HANG_MS = ASK_MS + 10_000;

/** A shutdown that takes longer than this hangs. */
const SHUTDOWN_MS = 60_000;

/** What a {@linkcode Host} needs. */
export interface HostOptions extends Pick<Setup, "id" | "client" | "skewMs" | "database" | "isPooled" | "hasRows"> {
  readonly onProjected?: (batch: readonly Projected[]) => void;
  readonly onEvent: (kind: string) => void;
  readonly onProblem: (text: string) => void;
}

/** A node in its own process, behind proxies that can cut it off. `await using` kills it. */
export class Host implements AsyncDisposable {
  readonly id: string;
  /** Other nodes reach it through this. */
  readonly fromPeers: TcpProxy;
  /** It reaches PostgreSQL through this. */
  readonly toStore: TcpProxy;
  readonly #options: HostOptions;
  readonly #port: number = freePort();
  readonly #asks: Map<number, (result: Result<unknown>) => void> = new Map();
  #process: Deno.ChildProcess | undefined;
  /** Undefined while it takes no requests. */
  #input: WritableStreamDefaultWriter<Uint8Array> | undefined;
  #ended: Promise<void> = Promise.resolve();
  #asked = 0;
  #resumedAt = 0;

  /** Starts no process yet. */
  constructor(options: HostOptions) {
    this.id = options.id;
    this.#options = options;
    this.fromPeers = new TcpProxy({ hostname: "127.0.0.1", port: this.#port });
    this.toStore = new TcpProxy(
      { hostname: "127.0.0.1", port: Number(new URL(options.database).port) },
      { isNode: false },
    );
  }

  /** Whether clients can send requests to it. Those to a stopped process wait in its input. */
  get isServing(): boolean {
    return this.#input !== undefined;
  }

  /** Starts the process unless it runs, and resolves when it serves or has failed. */
  async start(seeds: readonly string[]): Promise<void> {
    if (this.#process !== undefined) return;
    const { id, client, skewMs, isPooled = false, hasRows = false } = this.#options;
    const database = Object.assign(new URL(this.#options.database), { host: this.toStore.addr }).href;
    const addr = `127.0.0.1:${this.#port}`;
    const setup: Setup = {
      id,
      addr,
      advertise: this.fromPeers.addr,
      seeds,
      database,
      isPooled,
      hasRows,
      client,
      skewMs,
    };
    this.fromPeers.listen();
    const args = [...RUN, "tests/postgres/chaos/node.ts", JSON.stringify(setup)];
    this.#process = new Deno.Command(Deno.execPath(), { args, stdin: "piped", stdout: "piped" })
      .spawn();
    const ready = Promise.withResolvers<void>();
    this.#ended = this.#read(this.#process, ready.resolve);
    await Promise.race([ready.promise, this.#ended]);
  }

  /** Lets the node send a request. */
  async send<T = Reply>(request: Request): Promise<Result<T>> {
    if (this.#input === undefined) return "failed";
    const number = ++this.#asked;
    const sentAt = performance.now();
    const { promise, resolve } = Promise.withResolvers<Result<unknown>>();
    this.#asks.set(number, resolve);
    const watchdog = setInterval(() => {
      if (performance.now() - Math.max(sentAt, this.#resumedAt) < HANG_MS) return;
      this.#options.onProblem(`${this.id}: an ask hangs: ${JSON.stringify(request)}`);
      resolve("unknown");
    }, HANG_MS);
    const line = new TextEncoder().encode(`${JSON.stringify({ number, request })}\n`);
    this.#input.write(line).catch(() => resolve("unknown"));
    const result = await promise;
    clearInterval(watchdog);
    this.#asks.delete(number);
    return result as Result<T>;
  }

  /** Stops the process, as a long garbage collection or a frozen machine does. */
  stop(): void {
    this.#resumedAt = Infinity;
    this.#process?.kill("SIGSTOP");
  }

  /** Lets a stopped process go on, and all bytes pass that were held. */
  heal(): void {
    this.fromPeers.set("pass");
    this.toStore.set("pass");
    if (this.#process !== undefined) this.fromPeers.listen();
    if (this.#resumedAt !== Infinity) return;
    this.#resumedAt = performance.now();
    this.#process?.kill("SIGCONT");
  }

  /** `kill -9`. */
  async kill(): Promise<void> {
    this.#input = undefined;
    this.#process?.kill("SIGKILL");
    await this.#ended;
  }

  /** Lets the node hand its shards over and exit. */
  async shutDown(): Promise<void> {
    const input = this.#input;
    this.#input = undefined;
    const watchdog = setTimeout(() => {
      this.#options.onProblem(`${this.id}: its shutdown hangs`);
      this.#process?.kill("SIGKILL");
    }, SHUTDOWN_MS);
    await input?.close();
    await this.#ended;
    clearTimeout(watchdog);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.kill();
    await this.fromPeers[Symbol.asyncDispose]();
    await this.toStore[Symbol.asyncDispose]();
  }

  async #read(process: Deno.ChildProcess, ready: () => void): Promise<void> {
    for await (const line of toLines(process.stdout)) {
      const output: Output = JSON.parse(line);
      if ("number" in output) this.#asks.get(output.number)?.(output.result);
      else if ("projected" in output) this.#options.onProjected?.(output.projected);
      else if (output.event !== "ready") this.#options.onEvent(output.event);
      else {
        this.#input = process.stdin.getWriter();
        ready();
      }
    }
    this.#process = this.#input = undefined;
    this.fromPeers.refuse();
    for (const resolve of this.#asks.values()) resolve("unknown");
    const { success, signal, code } = await process.status;
    if (!success && signal !== "SIGKILL") this.#options.onProblem(`${this.id}: it has crashed with code ${code}`);
  }
}

type Reachable = Pick<Host, "id" | "fromPeers">;

/** Holds all bytes between two groups of nodes. They arrive late, when the partition heals. */
export function partition(side: readonly Reachable[], others: readonly Reachable[]): void {
  for (const one of side) {
    for (const other of others) {
      one.fromPeers.set("stall", other.id);
      other.fromPeers.set("stall", one.id);
    }
  }
}
