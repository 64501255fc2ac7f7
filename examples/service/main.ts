/**
 * Starts the service, and shuts it down gracefully on SIGTERM or Ctrl-C. README.md lists the settings.
 *
 * @module
 */

import process from "node:process";
import { Entities } from "@cinema/cinema/durable";
import { observer } from "@cinema/cinema/observer";
import { api } from "./api.ts";
import { health, untilStopped } from "./lifecycle.ts";
import { log, logCluster, storeLost } from "./log.ts";
import { hostWallets } from "./wallets.ts";

const { HOST = "127.0.0.1", PORT = "8080", OBSERVER_TOKEN } = process.env;
const { DATABASE_URL = "data/wallets.db", LISTEN } = process.env;
const { serve }: typeof import("./node_server.ts") = globalThis.Deno ?? await import("./node_server.ts");

// At the end of this file, the observer, the server and the entities are closed in that order.
await using entities = await Entities.open(DATABASE_URL, { listen: LISTEN, surviveUnhandledRejections: true });
await using closing = new AsyncDisposableStack();
closing.defer(() => entities.close({ timeout: 5_000 })); // Docker kills the process 10 s after SIGTERM
const { system, node } = entities;
if (node) logCluster(node.events);
hostWallets(entities);

const wallets = api(entities);
const page = observer(system, { cluster: node, token: OBSERVER_TOKEN });
await using _server = serve({
  hostname: HOST,
  port: Number(PORT),
  onListen: ({ port }) => log({ kind: "listening", url: `http://${HOST}:${port}`, node: node?.addr }),
}, (request, info) => {
  const [, first] = new URL(request.url).pathname.split("/");
  if (first === "health") return health(entities);
  return first === "ops" ? page(request, info) : wallets(request);
});
using _page = page; // ends before the server, which would wait for open pages

log({ kind: "stopping", signal: await untilStopped(storeLost) });
