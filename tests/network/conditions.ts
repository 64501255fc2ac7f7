/**
 * The table of healthy conditions. A row is named by its conditions, joined by `+`, such as `rtt80+names50k`.
 * @module
 */

/** The link and the load of one run. */
export interface Conditions {
  /** The bandwidth in each direction. */
  readonly megabitsPerSecond: number;
  readonly roundTripMs: number;
  readonly requestBytes: number;
  readonly replyBytes: number;
  /** How many senders run side by side. Each awaits each of its messages. */
  readonly senders: number;
  /** How many asks each sender makes. Three tells follow each ask. */
  readonly rounds: number;
  /** The downloads that run side by side, each beside an upload of the same size. */
  readonly streams: { readonly count: number; readonly chunks: number; readonly chunkBytes: number };
  /** Handlers that block the worker's event loop. Without `gapMs` between them, they are all sent at once. */
  readonly blocks?: { readonly count: number; readonly ms: number; readonly gapMs?: number };
  /** How many clients connect to the worker at the same time. */
  readonly clients: number;
  /** The load with which further clients fill a server of the worker. */
  readonly crowd?: "overload" | "slowUploads";
  /** How many names the worker has before the caller joins. */
  readonly names: number;
  /** What comes and goes while memory is measured. */
  readonly churn?: "names" | "aliases" | "clients" | "nodes" | "streams" | "addresses";
  /** Whether the worker leaves during a handler that is longer than the default timeout of a leave. */
  readonly leavesSlowly?: boolean;
  readonly security?: "key" | "tls";
}

const PLAIN: Conditions = {
  megabitsPerSecond: Infinity,
  roundTripMs: 0,
  requestBytes: 100,
  replyBytes: 100,
  senders: 2,
  rounds: 3,
  streams: { count: 1, chunks: 20, chunkBytes: 100 },
  clients: 1,
  names: 0,
};

const CONDITIONS: Readonly<Record<string, Partial<Conditions>>> = {
  plain: {},
  mbit2: { megabitsPerSecond: 2 },
  mbit50: { megabitsPerSecond: 50 },
  rtt80: { roundTripMs: 80 },
  rtt300: { roundTripMs: 300 },
  up100k: { requestBytes: 1e5 },
  up1m: { requestBytes: 1e6, rounds: 1 },
  up6m: { requestBytes: 6e6, rounds: 1, senders: 1 },
  up15m: { requestBytes: 15e6, rounds: 1, senders: 1 },
  down1m: { replyBytes: 1e6, rounds: 1 },
  down6m: { replyBytes: 6e6, rounds: 1, senders: 1 },
  down15m: { replyBytes: 15e6, rounds: 1, senders: 1 },
  senders20: { senders: 20 },
  stream5m: { streams: { count: 1, chunks: 50, chunkBytes: 1e5 } },
  stream50m: { streams: { count: 1, chunks: 50, chunkBytes: 1e6 } },
  streamTokens: { streams: { count: 1, chunks: 50_000, chunkBytes: 8 } },
  streams500: { streams: { count: 500, chunks: 10, chunkBytes: 10_000 } },
  block1s: { blocks: { count: 8, ms: 1_300, gapMs: 300 } },
  block4s: { blocks: { count: 2, ms: 4_000, gapMs: 1_500 } },
  queue300ms: { blocks: { count: 70, ms: 300 } },
  queue1s: { blocks: { count: 25, ms: 1_000 } },
  queue2s: { blocks: { count: 12, ms: 2_000 } },
  clients500: { clients: 500 },
  steadyOverload: { crowd: "overload" },
  slowUploads: { crowd: "slowUploads" },
  names50k: { names: 50_000 },
  slowLeave: { leavesSlowly: true },
  churnNames: { churn: "names" },
  churnAliases: { churn: "aliases" },
  churnClients: { churn: "clients" },
  churnNodes: { churn: "nodes" },
  churnStreams: { churn: "streams" },
  churnAddresses: { churn: "addresses" },
  key: { security: "key" },
  tls: { security: "tls" },
};

/** Each condition alone, and the combinations in which one makes another harder. */
export const ROWS: readonly string[] = [
  ...Object.keys(CONDITIONS),
  "rtt300+key",
  "rtt300+tls",
  "mbit50+up15m",
  "mbit50+down15m",
  "mbit2+up6m",
  "mbit2+down6m",
  "mbit2+down6m+key",
  "up1m+senders20",
  "down1m+senders20",
  "rtt300+up1m",
  "queue300ms+key",
  "queue1s+key",
  "queue1s+tls",
  "queue2s+key",
  "block1s+key",
  "block4s+key",
  "block1s+rtt300",
  "block1s+mbit50+down15m",
  "rtt80+names50k",
  "rtt300+names50k",
  "mbit2+names50k",
  "block4s+rtt80+names50k",
  "rtt80+clients500",
  "key+clients500",
  "mbit2+stream5m",
  "mbit50+rtt80+stream50m+key",
  "mbit50+down15m+stream50m",
  "rtt300+stream50m+tls",
  "rtt300+streamTokens",
  "rtt80+streams500",
  "block1s+stream50m",
];

/** The rows that are beyond a documented limit, each with its cause. They run, but their failure is accepted. */
export const BEYOND_LIMITS: Readonly<Record<string, string>> = {
  "queue2s": "Handlers of 2 s are twice as long as a node with the default timing is promised to survive.",
  "queue2s+key": "Handlers of 2 s are twice as long as a node with the default timing is promised to survive.",
  "up1m+senders20": "Twenty waiting messages of 1 MB exceed the default `sendBytesMax`.",
};

/** Returns the conditions of a row, or throws for an unknown one. */
export function conditionsOf(row: string): Conditions {
  const parts = row.split("+").map((name) => {
    if (Object.hasOwn(CONDITIONS, name)) return CONDITIONS[name];
    throw new TypeError(`Cannot find the condition "${name}": use ${Object.keys(CONDITIONS).join(", ")}`);
  });
  return Object.assign({}, PLAIN, ...parts);
}
