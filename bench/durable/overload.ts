/**
 * What is still answered when calls arrive faster than they can be served. Arguments select loads and factors.
 *
 *     deno task bench overload
 *     deno task bench overload async 2
 *
 * @module
 */

import { ask, type MessageError, systemClock } from "@cinema/cinema";
import { DurableMethodActor, Entities, entity, workflow } from "@cinema/cinema/durable";
import { freePort, PostgresServer } from "../../.tools/postgres/server.ts";
import { Relay } from "../../.tools/postgres/relay.ts";
import { STATEMENTS_MAX } from "../../src/store/postgres/statement_runner.ts";

/** At 1.2 times the capacity, the wait reaches the timeout after 25 s. */
const LOAD_MS = 40_000;
/** The end of a load, in which answers are counted. */
const COUNTED_MS = 10_000;
const TIMEOUT_MS = 5_000;
const PATIENT_MS = 60_000;

const sleep = (ms: number): Promise<void> => new Promise((resolve) => systemClock.schedule(ms, resolve));

class Counter extends DurableMethodActor<{ count: number; text: string }> {
  add(): void {
    this.state.count++;
  }
  async fetch(): Promise<void> {
    await sleep(20);
    this.state.count++;
  }
  compute(): void {
    for (const end = performance.now() + 2; performance.now() < end;) this.state.count++;
  }
  write(): void {
    this.state.text = crypto.randomUUID().repeat(100);
  }
}
const Counters = entity<Counter>("counter");
const Jobs = workflow<void, void>("job");

interface Load {
  /** The round trip to PostgreSQL. */
  readonly latencyMs: number;
  /** How many callers in a loop use the whole capacity. */
  readonly callers: number;
  /** Whether they are on a second replica. */
  readonly isRemote?: boolean;
  /** How long the server takes for each row that it changes. */
  readonly rowMs?: number;
  /** How long it lasts, if it needs more than `LOAD_MS` to settle. */
  readonly ms?: number;
  call(entities: Entities, n: number, options: { timeout: number }): Promise<unknown>;
}

const counter = (entities: Entities, key: number) => ask(entities.at(Counters, `${key}`));
const ASYNC: Load = { latencyMs: 0, callers: 10, call: (at, _, options) => counter(at, 0).fetch({}, options) };
const COLD: Load = { latencyMs: 600, callers: 2_500, call: (at, n, options) => counter(at, n).add({}, options) };
const LOADS: Record<string, Load> = {
  "async": ASYNC,
  "async-remote": { ...ASYNC, isRemote: true },
  "cold": COLD,
  "cold-remote": { ...COLD, isRemote: true },
  "starts": { ...COLD, call: (at, n, options) => at.at(Jobs, `${n}`).start(undefined, options) },
  "cpu": { latencyMs: 0, callers: 200, call: (at, n, options) => counter(at, n % 100).compute({}, options) },
  "commits": {
    latencyMs: 600,
    callers: 3_000,
    ms: 80_000,
    call: (at, _, options) => counter(at, 0).write({}, options),
  },
  "rows": {
    latencyMs: 0,
    callers: 200,
    rowMs: 20,
    ms: 60_000,
    call: (at, n, options) => counter(at, n).add({}, options),
  },
};

type Call = (timeout: number) => Promise<unknown>;

/** Answers a second, for callers that each wait for their answer. */
async function capacityOf(call: Call, callers: number): Promise<number> {
  const from = performance.now() + TIMEOUT_MS;
  let answers = 0;
  await Promise.all(Array.from({ length: callers }, async () => {
    while (performance.now() < from + COUNTED_MS) {
      await call(PATIENT_MS);
      if (isCounted(from)) answers++;
    }
  }));
  return 1_000 * answers / COUNTED_MS;
}

function isCounted(from: number): boolean {
  return performance.now() >= from && performance.now() < from + COUNTED_MS;
}

/** Calls at a fixed rate, whatever becomes of the calls. */
async function offer(perSecond: number, ms: number, call: () => void): Promise<void> {
  const start = performance.now();
  for (let sent = 0; performance.now() < start + ms; await sleep(10)) {
    for (const due = perSecond * (performance.now() - start) / 1_000; sent < due; sent++) call();
  }
}

async function overload(
  call: Call,
  capacity: number,
  { factor, ms = LOAD_MS }: { factor: number; ms: number | undefined },
): Promise<string> {
  const from = performance.now() + ms - COUNTED_MS;
  let [answers, undelivered, unknown, lastFailedAt] = [0, 0, 0, 0];
  let [answeredAt, silentMs] = [performance.now(), 0];
  const answered = (): void => {
    if (isCounted(from)) answers++;
    silentMs = Math.max(silentMs, performance.now() - answeredAt);
    answeredAt = performance.now();
  };
  const callOnce = (): void => {
    const sentAt = performance.now();
    call(TIMEOUT_MS).then(answered, ({ outcome }: MessageError) => {
      lastFailedAt = Math.max(lastFailedAt, sentAt);
      if (outcome === "not-delivered") undelivered++;
      else unknown++;
    });
  };
  await offer(factor * capacity, ms, callOnce);
  const endedAt = performance.now();
  await offer(capacity / 10, TIMEOUT_MS, callOnce);
  // The next load must not find the process still throttled.
  await sleep(2 * TIMEOUT_MS);
  await call(PATIENT_MS);
  const share = (1_000 * answers / COUNTED_MS / capacity).toFixed(2);
  const after = (Math.max(0, lastFailedAt - endedAt) / 1_000).toFixed(1);
  return `answers ${share} of the capacity; ${undelivered} not delivered, ${unknown} unknown; ` +
    `at most ${Math.round(silentMs / 1_000)} s between answers; calls fail for ${after} of the next 5 s`;
}

/** Returns how many rows a second the server can still change for one process. */
async function slowDown(server: PostgresServer, rowMs: number): Promise<number> {
  await server.value(`create function slow() returns trigger language plpgsql as
      $$ begin perform pg_sleep(${rowMs / 1_000}); return new; end $$`);
  await server.value(`create trigger slow after insert or update on cinema.state for each row execute function slow()`);
  return STATEMENTS_MAX.commits * 1_000 / rowMs;
}

async function measure(name: string, load: Load, factors: readonly number[]): Promise<void> {
  await using server = await PostgresServer.start();
  await using relay = new Relay(server.url);
  const open = (url: string): Promise<Entities> => Entities.open(url, { listen: `127.0.0.1:${freePort()}` });
  await using owner = await open(relay.url);
  owner.host(Counters, () => new Counter({ count: 0, text: "" }), { idleTimeout: 2_000 });
  owner.host(Jobs, () => Promise.resolve());
  await using other = load.isRemote ? await open(server.url) : undefined;
  let calls = 0;
  const call: Call = (timeout) => load.call(other ?? owner, calls++, { timeout });
  // These take the shards and open the connections.
  await Promise.all(Array.from({ length: load.callers }, () => call(PATIENT_MS)));
  relay.latencyMs = load.latencyMs;
  const capacity = await (load.rowMs === undefined ? capacityOf(call, load.callers) : slowDown(server, load.rowMs));
  for (const factor of factors) {
    const result = await overload(call, capacity, { factor, ms: load.ms });
    console.log(`${name}, ${factor} × ${Math.round(capacity)} a second: ${result}`);
  }
  relay.latencyMs = 0;
}

const factors = Deno.args.map(Number).filter((factor) => factor > 0);
const names = Deno.args.filter((name) => name in LOADS);
for (const name of names.length > 0 ? names : Object.keys(LOADS)) {
  await measure(name, LOADS[name]!, factors.length > 0 ? factors : [1.2, 2, 5]);
}
