/**
 * Starts the service, and shuts it down gracefully on SIGTERM or SIGINT. README.md lists the settings.
 *
 * @module
 */

import process from "node:process";
import { Entities } from "@cinema/cinema/durable";
import { observer } from "@cinema/cinema/observer";
import { api } from "./api.ts";
import { health, untilStopped, within } from "./lifecycle.ts";
import { log, logCluster, storeLost } from "./log.ts";
import { hostWallets } from "./wallets.ts";

const { HOST = "127.0.0.1", PORT = "8080", OBSERVER_TOKEN } = process.env;
const { DATABASE_URL = "data/wallets.db", LISTEN, ROLE } = process.env;
if (ROLE !== undefined && ROLE !== "web" && ROLE !== "worker") throw new Error('ROLE must be "web", "worker" or unset');
const { serve }: typeof import("./node_server.ts") = globalThis.Deno ?? await import("./node_server.ts");

/** How long a shutdown waits for requests, and then for steps. Some platforms kill the process 5 s after the signal. */
const GRACE_MS = { requests: 2_000, steps: 2_000 };

const listen = LISTEN === "false" ? false : LISTEN;
await using entities = await Entities.open(DATABASE_URL, { listen, surviveUnhandledRejections: true });
await using closing = new AsyncDisposableStack(); // closes the server, and then the entities
closing.defer(() => entities.close({ timeout: GRACE_MS.steps }));
const { system, node } = entities;
if (node) logCluster(node.events);
else if (ROLE !== undefined) throw new Error("ROLE needs a PostgreSQL URL in DATABASE_URL");
hostWallets(entities, ROLE);
const stopped = untilStopped(storeLost);

// A worker serves no page, but needs an observer to appear on those of the web processes.
using page = observer(system, { cluster: node, token: OBSERVER_TOKEN });
if (ROLE === "worker") log({ kind: "working", node: node?.addr });
else {
  const wallets = api(entities);
  const server = serve({
    hostname: HOST,
    port: Number(PORT),
    onListen: ({ port }) => log({ kind: "listening", url: `http://${HOST}:${port}`, node: node?.addr }),
  }, (request, info) => {
    const [, first] = new URL(request.url).pathname.split("/");
    if (first === "health") return health(entities);
    return first === "ops" ? page(request, info) : wallets(request);
  });
  closing.defer(() => within(entities, GRACE_MS.requests, server[Symbol.asyncDispose]()));
}

log({ kind: "stopping", signal: await stopped });
page[Symbol.dispose](); // the server would wait for open pages
await closing.disposeAsync();
process.exit(); // a client that never finishes its request would keep the process alive
