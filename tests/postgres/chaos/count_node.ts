/**
 * A node for `count.ts`. It takes the URLs of the store and of the ledger, its port and that of a seed, and prints a
 * line when it is ready.
 *
 * @module
 */

import { ActorSystem, type Message, Rejection } from "@cinema/cinema";
import { ClusterNode } from "@cinema/cinema/cluster";
import {
  DurableActor,
  Entities,
  type Entity,
  entity,
  PostgresStore,
  type Workflow,
  workflow,
  type WorkflowCode,
} from "@cinema/cinema/durable";
import { postgresJs } from "../clients.ts";
import { driversFor } from "../databases.ts";

export interface Add extends Message {
  readonly type: "add";
  readonly n: number;
}
export interface Read extends Message<Told> {
  readonly type: "read";
}

/** What a tally was told. */
export interface Told {
  count: number;
  sum: number;
  last: number;
  isInOrder: boolean;
}

export const Orders: Workflow<number, number> = workflow<number, number>("order");
export const Tallies: Entity<Add | Read> = entity<Add | Read>("tally");

class Tally extends DurableActor<Add | Read, Told> {
  add({ n }: Add): void {
    const { state } = this;
    state.count++;
    state.sum += n;
    state.isInOrder &&= n > state.last;
    state.last = n;
  }
  read(): Told {
    return { ...this.state };
  }
}

export function hostTallies(entities: Entities): void {
  entities.host(Tallies, () => new Tally({ count: 0, sum: 0, last: -1, isInOrder: true }));
}

/** Every fifth order is undone. */
const UNDONE = 5;

const book = (n: number, how: string) => `insert into ledger(n, how) values (${n}, '${how}')`;

/** Books through each client, and once in an ordinary step for comparison. Returns the id of one of the rows. */
function orderCode(url: string): WorkflowCode<number, number> {
  const { all: { postgres: _, ...others }, sql } = driversFor(url);
  const timeout = 3_000;
  return async (n, { step, transaction }) => {
    const [id] = await Promise.all([
      transaction(
        "postgres",
        sql,
        async (tx) => (await tx.unsafe(`${book(n, "postgres")} returning id`))[0]!["id"] as number,
        {
          timeout,
          undo: (_, tx) => tx.unsafe(book(n, "undo")),
        },
      ),
      ...Object.entries(others).map(([how, { database, run }]) =>
        transaction(how, database, async (tx) => void await run(tx, book(n, how)), { timeout })
      ),
      step("step", async () => void await sql.unsafe(book(n, "step"))),
    ]);
    if (n % UNDONE === 0) throw new Rejection("Out of stock");
    return id;
  };
}

if (import.meta.main) {
  const [storeUrl, url, port, seed] = Deno.args as [string, string, string, string];
  const code = orderCode(url);
  const node = new ClusterNode(port, `127.0.0.1:${port}`, { key: "k".repeat(32) });
  await node.join([`127.0.0.1:${seed}`], { firstAfter: 1_000 });
  const store = await PostgresStore.open(postgresJs(storeUrl).client, { shards: 8 });
  const entities = await Entities.open(new ActorSystem({ onUnobservedFailure: () => {} }), { store, node });
  hostTallies(entities);
  entities.host(Orders, code, { maxSteps: 8 });
  console.log("ready");
  // It ends with the test.
  await Deno.stdin.readable.pipeTo(new WritableStream());
  Deno.exit();
}
