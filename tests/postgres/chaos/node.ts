/**
 * A node of the soak test. Each line of its input is a numbered request, and is answered by a line with
 * that number. When the input ends it hands its shards over and exits.
 *
 * @module
 */

import { ActorSystem } from "@cinema/cinema";
import { ClusterNode } from "@cinema/cinema/cluster";
import { Entities, PostgresStore } from "@cinema/cinema/durable";
import {
  hostWorkload,
  projectCounters,
  type Projected,
  type Result,
  send,
} from "../../support/consistency/workload.ts";
import { CLIENTS, postgresJs } from "../clients.ts";
import { toLines } from "../../support/to_lines.ts";

/** The argument of the process, as JSON. */
export interface Setup {
  readonly id: string;
  readonly addr: string;
  readonly advertise: string;
  readonly seeds: readonly string[];
  readonly database: string;
  /** Whether `database` leads to PgBouncer. */
  readonly isPooled?: boolean;
  /** Whether the workload uses collections and async handlers. */
  readonly hasRows?: boolean;
  /** The package of the PostgreSQL client. */
  readonly client: string;
  /** By how much the wall clock of this process is wrong. */
  readonly skewMs: number;
}

/** A line of its output: an answer, a projected batch, or the kind of an event. The first event is `"ready"`. */
export type Output = { readonly number: number; readonly result: Result<unknown> } | {
  readonly projected: readonly Projected[];
} | { readonly event: string };

const { id, addr, advertise, seeds, database, isPooled, hasRows, client, skewMs }: Setup = JSON.parse(
  Deno.args[0]!,
);
const print = (output: Output) => console.log(JSON.stringify(output));

const trueNow = Date.now;
Date.now = () => trueNow() + skewMs;
Object.defineProperty(performance, "timeOrigin", { value: performance.timeOrigin + skewMs });

async function printEvents(entities: Entities): Promise<void> {
  for await (const { kind } of entities.events) if (kind !== "committed") print({ event: kind });
}

{
  await using system = new ActorSystem({ onUnobservedFailure: () => {} });
  const isUnprepared = isPooled && client === "npm:postgres";
  const pool = isUnprepared ? postgresJs(database, { prepare: false, "max_pipeline": 1 }) : CLIENTS[client]!(database);
  await using store = await PostgresStore.open(pool.client);
  await using node = new ClusterNode(id, addr, { advertise, preset: "local" });
  await node.join(seeds, { firstAfter: 2_000 });
  await using entities = await Entities.open(system, { store, node });
  const rows = hasRows ? await import("../../support/consistency/row_register.ts") : undefined;
  const pause = () => new Promise<void>((resolve) => setTimeout(resolve, Math.random() * 20));
  hostWorkload(entities, rows && { hostRegisters: rows.hostRowRegisters, pause });
  projectCounters(entities, (projected) => print({ projected }));
  print({ event: "ready" });
  printEvents(entities);
  const pending = new Set<Promise<unknown>>();
  for await (const line of toLines(Deno.stdin.readable)) {
    const { number, request } = JSON.parse(line);
    const answered: Promise<unknown> = send(entities, request).then((
      result,
    ) => (print({ number, result }), pending.delete(answered)));
    pending.add(answered);
  }
  // A server answers the requests that it has before it closes its entities.
  await Promise.all(pending);
}
Deno.exit();
