/**
 * Starts the service, and stops it in good order on SIGTERM or Ctrl-C. README.md lists the settings.
 *
 * @module
 */

import { ActorSystem } from "@cinema/cinema";
import { ClusterNode } from "@cinema/cinema/cluster";
import { Entities, PostgresStore, SqliteStore } from "@cinema/cinema/durable";
import { observer } from "@cinema/cinema/observer";
import postgres from "postgres";
import { api } from "./api.ts";
import { log, logEvents } from "./log.ts";
import { hostWallets } from "./wallets.ts";

const { HOST = "127.0.0.1", PORT = "8080", DATABASE_URL, SEEDS, OBSERVER_TOKEN } = Deno.env.toObject();

// At the end of this file, all of these are closed in the opposite order.
await using connections = new AsyncDisposableStack();
await using system = new ActorSystem({ surviveUnhandledRejections: true });
logEvents(system.events);
await using store = DATABASE_URL ? await openPostgres(DATABASE_URL) : await SqliteStore.open("data/wallets.db");
await using node = SEEDS ? await joinCluster(SEEDS.split(",")) : undefined;
await using entities = await Entities.open(system, { store, node });
logEvents(entities.events);
hostWallets(entities);
await using _steps = { [Symbol.asyncDispose]: () => entities.close({ timeout: 10_000 }) }; // running steps may end

const wallets = api(entities);
const page = observer(system, { cluster: node, token: OBSERVER_TOKEN });
await using _server = Deno.serve({
  hostname: HOST,
  port: Number(PORT),
  onListen: ({ port }) => log({ kind: "listening", url: `http://${HOST}:${port}`, node: node?.addr }),
}, (request, info) => {
  const [, first] = new URL(request.url).pathname.split("/");
  if (first === "health") return new Response(null, { status: 204 });
  return first === "ops" ? page(request, info) : wallets(request);
});
using _page = page; // ends before the server, which would wait for open pages

log({ kind: "stopping", signal: await Promise.race([nextSignal("SIGTERM", "SIGINT"), storeLost(entities)]) });

function openPostgres(url: string): Promise<PostgresStore> {
  const sql = postgres(url, { backoff: 0.5 });
  connections.defer(() => sql.end({ timeout: 1 }));
  return PostgresStore.open(sql);
}

async function joinCluster(seeds: string[]): Promise<ClusterNode> {
  const { NODE_ID, CLUSTER_KEY, CLUSTER_PORT = "7946", ADVERTISE } = Deno.env.toObject();
  if (!DATABASE_URL || !NODE_ID || !CLUSTER_KEY) {
    throw new Error("Cannot join a cluster: with SEEDS, also set DATABASE_URL, NODE_ID and CLUSTER_KEY");
  }
  const listen = `${HOST}:${CLUSTER_PORT}`;
  const node = new ClusterNode(NODE_ID, listen, { key: CLUSTER_KEY, advertise: ADVERTISE ?? listen });
  logEvents(node.events);
  // A node that finds no other starts alone. That is safe, because the database decides who has a wallet.
  await node.join(seeds, { firstAfter: 5_000 });
  return node;
}

/** Resolves, and sets the exit code, when nothing can be stored any more: another process has taken the store, say. */
async function storeLost(entities: Entities): Promise<undefined> {
  for await (const { kind } of entities.events) {
    if (kind !== "closed") continue;
    Deno.exitCode = 1;
    return;
  }
}

/** Resolves with the first of these signals. A second one ends the process at once. */
async function nextSignal(...signals: Deno.Signal[]): Promise<Deno.Signal> {
  const { promise, resolve } = Promise.withResolvers<Deno.Signal>();
  using listeners = new DisposableStack();
  for (const signal of signals) {
    const listener = () => resolve(signal);
    Deno.addSignalListener(signal, listener);
    listeners.defer(() => Deno.removeSignalListener(signal, listener));
  }
  return await promise;
}
