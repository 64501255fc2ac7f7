/**
 * A machine that can fail: a `node.ts` process, with proxies for its port and for its database connection.
 *
 * @module
 */

import { freePort } from "../../../.tools/postgres/server.ts";
import { TcpProxy } from "../../../.tools/proxy.ts";
import { toLines } from "../../support/to_lines.ts";
import { kill } from "../../support/kill.ts";

/** A node in its own process. `await using` kills it. */
export class Machine implements AsyncDisposable {
  readonly id: string;
  /** Other nodes reach it through this. */
  readonly fromPeers: TcpProxy;
  /** It reaches PostgreSQL through this. */
  readonly toStore: TcpProxy;
  /** How many shards it has taken since this was last reset. */
  shardsTaken = 0;
  readonly #port: number = freePort();
  readonly #database: URL;
  #process: Deno.ChildProcess | undefined;
  #ended: Promise<void> = Promise.resolve();

  /** Does not start the process yet. */
  constructor(id: string, database: string) {
    this.id = id;
    this.#database = new URL(database);
    this.fromPeers = new TcpProxy({ hostname: "127.0.0.1", port: this.#port });
    this.toStore = new TcpProxy({ hostname: "127.0.0.1", port: Number(this.#database.port) }, { isNode: false });
    this.#database.host = this.toStore.addr;
  }

  /** Starts the process, and resolves when it hosts the shop. */
  start(seed: string): Promise<void> {
    const program = ["run", "--quiet", "--allow-net", "--allow-env", import.meta.resolve("./node.ts")];
    const args = [...program, this.id, `127.0.0.1:${this.#port}`, this.fromPeers.addr, seed, this.#database.href];
    this.#process = new Deno.Command(Deno.execPath(), { args, stdin: "piped", stdout: "piped" }).spawn();
    const ready = Promise.withResolvers<void>();
    this.#ended = this.#read(this.#process, ready);
    return ready.promise;
  }

  /** `kill -9`. */
  async kill(): Promise<void> {
    if (this.#process !== undefined) await kill(this.#process);
    await this.#ended;
  }

  /** Lets the node hand its shards over and exit. */
  async shutDown(): Promise<void> {
    await this.#process?.stdin.close();
    await this.#ended;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.kill();
    await this.fromPeers[Symbol.asyncDispose]();
    await this.toStore[Symbol.asyncDispose]();
  }

  async #read(process: Deno.ChildProcess, ready: PromiseWithResolvers<void>): Promise<void> {
    for await (const line of toLines(process.stdout)) {
      if (line === "ready") ready.resolve();
      else this.shardsTaken++;
    }
    this.#process = undefined;
    // The port of a process that has ended is closed, which is how the other nodes find out.
    this.fromPeers.refuse();
    ready.reject(new Error(`${this.id} has exited with code ${(await process.status).code}`));
  }
}
