/**
 * Replica discovery through PostgreSQL: the shared cluster secret, and each replica's address and lease.
 * @module
 */

import { systemClock } from "../../base/clock.ts";
import { backendOf } from "../store.ts";
import type { PostgresEngine } from "./engine.ts";
import { PacketTable } from "./packet_table.ts";
import { IN_MEMORY_PREFIX, LEASE_INTERVAL } from "./schema/sql.ts";
import type { PostgresStore } from "./store.ts";

/** A process that has a lease. */
export interface Leaseholder {
  readonly name: string;
  /** The process's listen address. Undefined if it did not open the store from a URL. */
  readonly addr: string | undefined;
  /** When the lease was last renewed. All times are Unix milliseconds on the server's clock. */
  readonly heardAt: number;
}

/** The processes that have a lease at one moment. */
export interface Leases {
  readonly now: number;
  readonly holders: readonly Leaseholder[];
}

/** Gets or creates the cluster secret. The server generates it, to keep it out of logs. A UUID has 122 random bits. */
const CLUSTER_KEY_SQL = `insert into cinema.cluster_key(key)
  values (replace(gen_random_uuid()::text || gen_random_uuid() || gen_random_uuid(), '-', ''))
  on conflict (one) do update set one = true returning key`;

/** Adds a replica's address, and purges those without a lease, except recent ones that may still be starting. */
const ADD_REPLICA_SQL = `with gone as (delete from cinema.replica where name in (select name from cinema.replica as r
    where name <> $1 and added_at < now() - interval '1 minute'
      and not exists (select from cinema.node where name = r.name) for update skip locked))
  insert into cinema.replica(name, addr) values ($1, $2) on conflict do nothing`;

/** Lists the leases with the server's time. If there is none, the only row has no name. */
const LEASES_SQL = `select ${unixMsSql("now()")}, name, (select addr from cinema.replica where name = n.name),
    ${unixMsSql("heard_at")}
  from (select) as always left join cinema.node as n on heard_at > now() - ${LEASE_INTERVAL} order by name`;

const END_LEASE = `delete from cinema.node where name = $1 and ${unixMsSql("heard_at")} = $2::text::bigint`;

const END_LEASE_UNLESS_IN_MEMORY = `${END_LEASE}
  and not exists (select from cinema.shard where owner = $1 and starts_with(claim, '${IN_MEMORY_PREFIX}'))`;

/** Creates the {@linkcode ReplicaTable} for a store. */
export function replicaTableOf(store: PostgresStore): ReplicaTable {
  return new ReplicaTable(backendOf(store).shared!(systemClock) as PostgresEngine);
}

/** Reads and writes the tables through which replicas discover each other. */
export class ReplicaTable {
  readonly name: string;
  readonly packets: PacketTable;
  readonly #engine: PostgresEngine;

  constructor(engine: PostgresEngine) {
    this.name = engine.name;
    this.packets = new PacketTable(engine);
    this.#engine = engine;
  }

  /** Sets the single listener that receives the names of all lease holders after each heartbeat of this process. */
  onHeartbeat(listener: (names: readonly string[]) => void): void {
    this.#engine.onHeartbeat = listener;
  }

  /** The leases, with the addresses of the replicas. */
  async replicas(): Promise<Leases> {
    const rows = await this.#engine.ask("look for replicas", LEASES_SQL);
    const holders = rows.filter(([, name]) => name !== null).map(([, name, addr, heardAt]) => {
      return { name: `${name}`, addr: addr === null ? undefined : `${addr}`, heardAt: Number(heardAt) };
    });
    return { now: Number(rows[0]![0]), holders };
  }

  /** Returns the cluster's shared secret, which the first caller creates. */
  async key(): Promise<string> {
    const [row] = await this.#engine.ask("read the key of the replicas", CLUSTER_KEY_SQL);
    return `${row![0]}`;
  }

  /** Records where a replica listens. */
  async add(name: string, addr: string): Promise<void> {
    await this.#engine.ask("record the address of this replica", ADD_REPLICA_SQL, name, addr);
  }

  /**
   * Revokes a lease, unless it was renewed after it was read. With `mayBeRunning`, a process that owns shards of
   * in-memory actors keeps its lease. Durable actors need no such care, because a former owner's writes are fenced.
   */
  async endLease({ name, heardAt }: Leaseholder, { mayBeRunning }: { readonly mayBeRunning: boolean }): Promise<void> {
    const text = mayBeRunning ? END_LEASE_UNLESS_IN_MEMORY : END_LEASE;
    await this.#engine.ask("end the lease of a silent replica", text, name, heardAt);
  }
}

function unixMsSql(time: string): string {
  return `(extract(epoch from ${time}) * 1000)::bigint`;
}
