/**
 * Compares calls that have realistic payloads with what a user would pick instead. `README.md` has the method.
 *
 *     deno task bench payloads [--commit=COMMIT] [--tables=PATTERN] [--rows=PATTERN] [--rounds=5]
 *
 * @module
 */

import { parseArgs } from "node:util";
import { HOME, NODE, Project, type Runtime } from "../../tests/runtimes/project.ts";
import { Authority } from "../../tests/support/certificates.ts";
import { checkOut } from "../../tests/support/check_out.ts";
import { type Row, table } from "../peers/table.ts";
import { install, ON_DENO } from "./install.ts";
import { type Pair, startPair } from "./pair.ts";
import { PAYLOADS } from "./values.ts";

/** Cinema's file in `contenders/` for each kind of link. Beside a key, the peers use TLS. */
const CINEMA = { plain: "cinema", tls: "cinema", key: "cinema_key", threads: "cinema_threads" } as const;

/** One table. */
interface Comparison {
  readonly title: string;
  readonly runtime: Runtime;
  readonly link: keyof typeof CINEMA;
  /** The file in `contenders/` for each column besides Cinema's. */
  readonly peers: Readonly<Record<string, string>>;
}

const COMPARISONS: readonly Comparison[] = [
  { title: "Processes on Deno", runtime: ON_DENO, link: "plain", peers: { fetch: "fetch", "bare TCP": "floor" } },
  {
    title: "Processes on Deno, with a key",
    runtime: ON_DENO,
    link: "key",
    peers: { "fetch over HTTPS": "fetch", "bare TLS": "floor" },
  },
  {
    title: "Processes on Deno, with TLS",
    runtime: ON_DENO,
    link: "tls",
    peers: { "fetch over HTTPS": "fetch", "bare TLS": "floor" },
  },
  { title: "Processes on Node.js", runtime: NODE, link: "plain", peers: { gRPC: "grpc", "Cap'n Web": "capnweb" } },
  { title: "Processes on Node.js, with TLS", runtime: NODE, link: "tls", peers: { "fetch over HTTPS": "node_fetch" } },
  { title: "Threads on Deno", runtime: ON_DENO, link: "threads", peers: { postMessage: "post_message" } },
  { title: "Threads on Node.js", runtime: NODE, link: "threads", peers: { Piscina: "piscina" } },
];
const WARM_UP_CALLS = 4_000;
const WARM_UP_BATCHES = 3;

const { values: options } = parseArgs({
  options: {
    commit: { type: "string" },
    tables: { type: "string", default: "" },
    rows: { type: "string", default: "" },
    rounds: { type: "string", default: "5" },
  },
});
const rounds = Number(options.rounds);
const authority = await Authority.create("bench");
const certificates = { ...await authority.issue("server"), ca: authority.cert };

async function measureRow(name: string, pairs: readonly Pair[]): Promise<Row> {
  const { calls } = PAYLOADS[name]!;
  const means: number[] = [];
  for (const pair of pairs) means.push(Number.isNaN(await pair.measure(name, WARM_UP_BATCHES * calls)) ? NaN : 0);
  for (let round = 0; round < rounds; round++) {
    for (let step = 0; step < pairs.length; step++) {
      const at = (round + step) % pairs.length;
      if (!Number.isNaN(means[at])) means[at]! += await pairs[at]!.measure(name, calls) / rounds;
    }
  }
  const cells = means.map((us, at) => {
    if (Number.isNaN(us)) return "fails";
    const time = Math.round(us).toLocaleString("en");
    return at === 0 ? time : `${time} (${(means[0]! / us).toFixed(2)})`;
  });
  return { name, cells };
}

async function compare(
  { title, runtime, link, peers }: Comparison,
  folders: ReadonlyMap<string, string>,
): Promise<void> {
  const { env } = await Project.create(runtime);
  const tls = link === "tls" || link === "key" ? certificates : undefined;
  await using running = new AsyncDisposableStack();
  const pairs: Pair[] = [];
  async function start(folder: string, contender: string): Promise<void> {
    const pair = running.use(await startPair({ runtime, folder, env }, { contender, tls }, link !== "threads"));
    for (let batch = 0; batch < WARM_UP_BATCHES; batch++) await pair.measure("a number", WARM_UP_CALLS);
    pairs.push(pair);
  }
  for (const folder of folders.values()) await start(folder, CINEMA[link]);
  for (const peer of Object.values(peers)) await start(folders.get("Cinema")!, peer);
  const rows: Row[] = [];
  for (const name of Object.keys(PAYLOADS)) if (name.match(options.rows)) rows.push(await measureRow(name, pairs));
  console.log(`## ${title}\n\n${table([...folders.keys(), ...Object.keys(peers)], rows)}\n`);
}

const folders = new Map([["Cinema", await install()]]);
if (options.commit !== undefined) {
  await Deno.mkdir(`${HOME}/earlier`);
  await checkOut(options.commit, `${HOME}/earlier`, []);
  folders.set(options.commit, await install(`${HOME}/earlier`));
}
for (const comparison of COMPARISONS) if (comparison.title.match(options.tables)) await compare(comparison, folders);
