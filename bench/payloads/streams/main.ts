/**
 * Compares a stream between two processes with a plain pipe, gRPC and Cap'n Web. `README.md` has the method.
 *
 *     deno task bench streams [--tables=PATTERN] [--rows=PATTERN] [--columns=PATTERN] [--rounds=3]
 *
 * @module
 */

import { parseArgs } from "node:util";
import { conditionsOf } from "../../../tests/network/conditions.ts";
import { Direction, SlowProxy } from "../../../tests/network/slow_proxy.ts";
import { NODE, Project } from "../../../tests/runtimes/project.ts";
import { Authority } from "../../../tests/support/certificates.ts";
import { type Row, table } from "../../peers/table.ts";
import { install, ON_DENO } from "../install.ts";
import { Side } from "../pair.ts";
import { CHUNK_BYTES, type Feed } from "./feed.ts";
import type { Command } from "./side.ts";

type Security = "plain" | "tls" | "key";

const COLUMNS = [
  { title: "Cinema on Deno", contender: "cinema", runtime: ON_DENO },
  { title: "Cinema on Node.js", contender: "cinema", runtime: NODE },
  { title: "bare pipe", contender: "floor", runtime: ON_DENO },
  { title: "gRPC", contender: "grpc", runtime: NODE },
  { title: "Cap'n Web", contender: "capnweb", runtime: NODE },
] as const;
type Column = typeof COLUMNS[number];

/** A batch has a quarter of the amount that the row names. */
const BATCHES_PER_AMOUNT = 4;
const CPU_ROWS: readonly { name: string; batch: Feed; security: Security }[] = [
  { name: "1 GB of bytes", batch: bytes(250e6), security: "plain" },
  { name: "100,000 small objects", batch: { kind: "objects", chunks: 25_000 }, security: "plain" },
  { name: "1 GB with `tls`", batch: bytes(250e6), security: "tls" },
  { name: "1 GB with a `key`; the others with TLS", batch: bytes(250e6), security: "key" },
];
const LONG_LINK = { ...conditionsOf("plain"), megabitsPerSecond: 100, roundTripMs: 100 };
const LONG_LINK_FEED = bytes(100e6);
const PROGRAM = { file: "streams/side.ts", answerLimitMs: 180_000 };

const { values: options } = parseArgs({
  options: {
    tables: { type: "string", default: "" },
    rows: { type: "string", default: "" },
    columns: { type: "string", default: "" },
    rounds: { type: "string", default: "3" },
  },
});
const columns = COLUMNS.filter(({ title }) => title.match(options.columns));
const authority = await Authority.create("bench");
const certificates = { ...await authority.issue("server"), ca: authority.cert };
const folder = await install();

function bytes(count: number): Feed {
  return { kind: "bytes", chunks: Math.round(count / CHUNK_BYTES) };
}

/** The two processes of a contender. Each answer is `NaN` if one of them has failed. */
class StreamPair extends AsyncDisposableStack {
  #server!: Side;
  #client!: Side;

  static async start({ contender, runtime }: Column, security: Security, proxy?: SlowProxy): Promise<StreamPair> {
    const installation = { runtime, folder, env: (await Project.create(runtime)).env };
    const setup = {
      contender: contender === "cinema" && security === "key" ? "cinema_key" : contender,
      tls: security === "plain" ? undefined : certificates,
    };
    const pair = new StreamPair();
    pair.#server = pair.use(new Side(installation, { ...setup, role: "server", port: 0 }, PROGRAM));
    const serverPort = await pair.#server.answer();
    proxy?.target.resolve(serverPort);
    const port = proxy === undefined ? serverPort : Number(proxy.addr.split(":")[1]);
    pair.#client = pair.use(new Side(installation, { ...setup, role: "client", port }, PROGRAM));
    await pair.#client.answer();
    return pair;
  }

  /** Transfers a stream, and returns how many milliseconds that took. */
  read(feed: Feed, { pauses = false } = {}): Promise<number> {
    return this.#client.ask({ type: "read", feed, pauses } satisfies Command);
  }

  /** The sum of a figure of both processes. */
  async total(type: "cpuMs" | "peakBytes"): Promise<number> {
    return await this.#server.ask({ type } satisfies Command) + await this.#client.ask({ type } satisfies Command);
  }
}

function whole(value: number): string {
  return Number.isNaN(value) ? "fails" : Math.round(value).toLocaleString("en");
}

async function cpuRow({ name, batch, security }: typeof CPU_ROWS[number]): Promise<Row> {
  await using running = new AsyncDisposableStack();
  const entries: { pair: StreamPair; ms: number }[] = [];
  for (const column of columns.filter(({ contender }) => security === "plain" || contender !== "capnweb")) {
    const pair = running.use(await StreamPair.start(column, security));
    await pair.read(batch);
    entries.push({ pair, ms: 0 });
  }
  const rounds = Number(options.rounds);
  for (let round = 0; round < rounds; round++) {
    for (const entry of entries) {
      const before = await entry.pair.total("cpuMs");
      await entry.pair.read(batch);
      entry.ms += (await entry.pair.total("cpuMs") - before) * BATCHES_PER_AMOUNT / rounds;
    }
  }
  const cells = entries.map(({ ms }, at) =>
    at === 0 ? whole(ms) : `${whole(ms)} (${(entries[0]!.ms / ms).toFixed(2)})`
  );
  return { name, cells: columns.map((_, at) => cells[at] ?? "") };
}

async function cpuTable(): Promise<string> {
  const rows: Row[] = [];
  for (const row of CPU_ROWS) if (row.name.match(options.rows)) rows.push(await cpuRow(row));
  return table(columns.map(({ title }) => title), rows);
}

async function linkTable(): Promise<string> {
  const onDeno = columns.filter(({ runtime }) => runtime === ON_DENO);
  const idealMs = LONG_LINK_FEED.chunks * CHUNK_BYTES * 8 / LONG_LINK.megabitsPerSecond / 1_000;
  const cells: string[] = [];
  for (const column of onDeno) {
    using proxy = new SlowProxy(new Direction(LONG_LINK), new Direction(LONG_LINK));
    await using pair = await StreamPair.start(column, "plain", proxy);
    cells.push(`${whole(100 * idealMs / await pair.read(LONG_LINK_FEED))} %`);
  }
  return table(onDeno.map(({ title }) => title), [{ name: "share of the bandwidth", cells }]);
}

async function memoryTable(): Promise<string> {
  const rows: Row[] = [];
  for (const gigabytes of [1, 10]) {
    await using pair = await StreamPair.start(COLUMNS[0], "plain");
    const before = await pair.total("peakBytes");
    await pair.read(bytes(gigabytes * 1e9), { pauses: true });
    rows.push({ name: `${gigabytes} GB`, cells: [before, await pair.total("peakBytes")].map((n) => whole(n / 1e6)) });
  }
  return table(["MB before", "MB at the peak"], rows);
}

for (
  const [title, measure] of Object.entries({ "CPU time": cpuTable, "A long link": linkTable, Memory: memoryTable })
) {
  if (title.match(options.tables)) console.log(`## ${title}\n\n${await measure()}\n`);
}
