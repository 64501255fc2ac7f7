/**
 * A server with its replicas, each in a process, and what they use. The CPU times are read from Linux's `/proc`.
 *
 * @module
 */

import postgres from "postgres";
import { delay } from "@std/async";
import { PostgresServer } from "../../../.tools/postgres/server.ts";
import { kill } from "../../../examples/support/kill.ts";
import { toLines } from "../../../tests/support/to_lines.ts";
import type { Order } from "./replica.ts";

/** As in production, except that no checkpoint and no vacuum begins by itself, in the middle of some measurement. */
const SETTINGS = [
  ...["fsync=on", "full_page_writes=on", "max_wal_size=10GB", "checkpoint_timeout=1h", "autovacuum=off"],
  ...["max_connections=300", "shared_buffers=1GB", "shared_preload_libraries=pg_stat_statements"],
];

/** What has been used, in total or for each piece of work. */
export interface Usage {
  readonly serverMs: number;
  readonly replicasMs: number;
  /** The CPU time of the replica that has used most. */
  readonly busiestMs: number;
  readonly logBytes: number;
  readonly statements: number;
}

interface ReplicaProcess {
  readonly child: Deno.ChildProcess;
  readonly input: WritableStreamDefaultWriter<Uint8Array>;
  readonly lines: ReadableStreamDefaultReader<string>;
}

/** A server and the replicas that share it. `await using` ends all of them. */
export class Deployment implements AsyncDisposable {
  readonly sql: postgres.Sql;
  readonly #server: PostgresServer;
  readonly #replicas: ReplicaProcess[] = [];

  private constructor(server: PostgresServer) {
    this.#server = server;
    this.sql = postgres(server.url, { max: 1 });
  }

  /** Starts a server without replicas. */
  static async start(): Promise<Deployment> {
    const server = await PostgresServer.start({ settings: SETTINGS });
    await server.value("create extension pg_stat_statements");
    return new Deployment(server);
  }

  /** Starts replicas until there are so many, and waits until the shards have stopped moving. */
  async growTo(size: number): Promise<void> {
    const config = `${import.meta.dirname}/../../../tests/postgres/deno.json`;
    const args = ["run", "--quiet", "--allow-all", "--config", config, import.meta.resolve("./replica.ts")];
    while (this.#replicas.length < size) {
      const child = new Deno.Command(Deno.execPath(), {
        args: [...args, this.#server.url],
        stdin: "piped",
        stdout: "piped",
      }).spawn();
      this.#replicas.push({ child, input: child.stdin.getWriter(), lines: toLines(child.stdout).getReader() });
      await answerOf(this.#replicas.at(-1)!);
    }
    while (await this.#number("select count(distinct owner) from cinema.shard") < size) await delay(500);
    const epochs = () => this.#number("select sum(epoch) from cinema.shard");
    for (let before = -1; before !== (before = await epochs());) await delay(3_000);
  }

  /** Divides an order among the replicas, and returns what each piece of its work has used. */
  run(order: Order): Promise<Usage> {
    const size = this.#replicas.length;
    const share = { ...order, count: Math.ceil(order.count / size), callers: Math.ceil(order.callers / size) };
    return this.measure(share.count * size, () =>
      Promise.all(this.#replicas.map(async (replica) => {
        await replica.input.write(new TextEncoder().encode(`${JSON.stringify(share)}\n`));
        await answerOf(replica);
      })));
  }

  /** What is used while `act` runs, divided by `count`. */
  async measure(count: number, act: () => Promise<unknown>): Promise<Usage> {
    const postmaster = parseInt(await Deno.readTextFile(`${this.#server.folder}/data/postmaster.pid`));
    const pids = [postmaster, ...this.#replicas.map(({ child }) => child.pid)];
    const totals = () => [
      this.#number("select pg_current_wal_insert_lsn() - '0/0'"),
      this.#number("select sum(calls) from pg_stat_statements where query !~ 'pg_stat_|pg_current_wal_insert'"),
    ];
    const before = [...await Promise.all(totals()), ...pids.map(cpuMsOf)];
    await act();
    const cpuMs = pids.map(cpuMsOf);
    const used = [...await Promise.all(totals()), ...cpuMs].map((total, at) => (total - before[at]!) / count);
    const [logBytes = 0, statements = 0, serverMs = 0, ...each] = used;
    return { serverMs, replicasMs: each.reduce((a, b) => a + b), busiestMs: Math.max(...each), logBytes, statements };
  }

  /** How many connections the replicas have open. */
  connections(): Promise<number> {
    return this.#number("select count(*) - 1 from pg_stat_activity where backend_type = 'client backend'");
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.#replicas.map(({ child }) => kill(child)));
    await this.sql.end();
    await this.#server[Symbol.asyncDispose]();
  }

  async #number(query: string): Promise<number> {
    return Number((await this.sql.unsafe(query).values())[0]![0]);
  }
}

async function answerOf({ lines }: ReplicaProcess): Promise<void> {
  if ((await lines.read()).done) throw new Error("A replica has ended");
}

/** The CPU time of a process, and of its children, also those that have ended. */
function cpuMsOf(pid: number): number {
  // The fields after the name, of which four are the times of the process and its ended children, in ticks of 10 ms.
  const ticks = Deno.readTextFileSync(`/proc/${pid}/stat`).split(") ")[1]!.split(" ").slice(11, 15).map(Number);
  const children = Deno.readTextFileSync(`/proc/${pid}/task/${pid}/children`).match(/\d+/g) ?? [];
  return children.map(Number).reduce((ms, child) => ms + childMsOf(child), ticks.reduce((a, b) => a + b) * 10);
}

/** The CPU time of one of the server's processes. Ticks are too coarse for so many, so this is the scheduler's. */
function childMsOf(pid: number): number {
  try {
    return parseInt(Deno.readTextFileSync(`/proc/${pid}/schedstat`)) / 1e6;
  } catch {
    // It has just ended.
    return 0;
  }
}
